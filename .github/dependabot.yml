version: 2
updates:
  - package-ecosystem: npm
    directories: ["/", "/scripts/toolchain/*"]
    schedule:
      interval: weekly
    # Most malicious releases are withdrawn within days. Security updates do not wait.
    cooldown:
      default-days: 7
    versioning-strategy: increase
    groups:
      minor:
        update-types: [minor, patch]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
