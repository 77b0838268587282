# docs/guides/kubernetes.md explains these values.

image:
  repository: proconsul
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # The names of Secrets.
  pullSecrets: []

# Neither can change after the installation.
datacenter: dc1
domain: consul

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

# The names of Secrets of your own. The chart makes those that are empty here, once. Give all of
# them if a tool such as Argo CD renders the chart without access to the cluster.
secrets:
  # With the key "key", from `consul keygen`.
  gossip: ""
  # With the key "token", a UUID. The same holds for clientToken and metricsToken.
  managementToken: ""
  # With the key "ca.crt". A CA of your own needs certificates of your own.
  ca: ""
  # With the keys "tls.crt" and "tls.key", for server.DATACENTER.DOMAIN and the names of the Service.
  serverCertificate: ""
  # Only for client.enabled.
  clientCertificate: ""
  clientToken: ""
  # Only for prometheus.enabled.
  metricsToken: ""

server:
  # 1, 3, 5 or 7. Change it with `helm upgrade`, and not with `kubectl scale`.
  replicas: 3
  # "required" never puts two servers on one node. "preferred" also works with a single node.
  antiAffinity: preferred
  storage:
    size: 10Gi
    # The default is the cluster's default StorageClass.
    className: ""
  # A server refuses writes before its data fills a third of the memory limit.
  resources:
    requests: { cpu: 100m }
    limits: { memory: 1Gi }
  # More configuration of the agent, such as { log_level: debug }. It is stored in a ConfigMap.
  config: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  # For example, the IAM role with which the servers write snapshots.
  serviceAccountAnnotations: {}

# The number of servers without a vote. They take their other values from `server`.
readReplicas: 0

# A client agent on each node. The Service NAME-client leads to the one on the caller's node.
client:
  enabled: false
  resources:
    requests: { cpu: 50m, memory: 192Mi }
    limits: { memory: 512Mi }
  config: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}

# The Services NAME-dns and NAME-dns-fallback. DNS shows all nodes and services to every Pod.
dns:
  enabled: false
  # Fixed addresses keep the configuration of CoreDNS valid after a new installation.
  clusterIP: ""
  fallbackClusterIP: ""

# Keeps the endpoints of Kubernetes Services in the catalog.
sync:
  enabled: false
  # All Services of these namespaces are synced, and others only by annotation. "*" means all.
  namespaces: []
  # The only namespaces that the servers may read. The default is the whole cluster.
  watchNamespaces: []
  # Items such as shop/web: the namespace shop may use the name web beside other instances.
  sharedServices: []

# Lets Pods exchange the token of their service account for that of a service with its name.
authMethod:
  enabled: false
  # Everybody who may create a service account in one of these can act as any service.
  namespaces: []
  # The lifetime of a token.
  maxTokenTTL: 24h

# Scheduled snapshots, to a volume or to S3.
snapshots:
  enabled: false
  interval: 1h
  retain: 30
  # A PersistentVolumeClaim that all servers can mount (ReadWriteMany).
  claim: ""
  s3:
    # s3://BUCKET/PREFIX
    url: ""
    region: ""
    endpoint: ""
    # A Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    secret: ""

# The snapshot with which a new cluster begins. A cluster that has state ignores it.
restore:
  # A PersistentVolumeClaim that all servers can mount, and the path of the snapshot in it.
  claim: ""
  file: ""
  # Instead, a Secret with the key "url", such as a presigned URL of S3.
  urlSecret: ""

# A PodMonitor and the alert rules, for the Prometheus Operator.
prometheus:
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}
