name: Feature request
description: Suggest a feature, or one of Consul's that is missing.
labels: [enhancement]
body:
  - type: textarea
    id: problem
    attributes:
      label: The problem
      description: What do you want to do, and what prevents it today?
    validations:
      required: true
  - type: textarea
    id: proposal
    attributes:
      label: Your proposal
      description: Does Consul have this feature? Could a plugin provide it?
