# docs/guides/kubernetes.md explains these values.

# Replaces "consul" in the names of all objects. It cannot change after the installation.
nameOverride: ""

# For all objects, and the labels also for all Pods.
commonLabels: {}
commonAnnotations: {}

# Leaves out runAsUser, runAsGroup and fsGroup of podSecurityContext, which OpenShift chooses itself.
openShift: false

# For all Pods and containers. A field that is null is left out.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 100
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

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

# The names of Secrets of your own. A Job makes those that are empty here, once.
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
  # With false, the client agents join externalServers.
  enabled: true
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
  podLabels: {}
  # These three have the form of `env`, `volumes` and `volumeMounts` in a Pod.
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []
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
  podLabels: {}
  # These three have the form of `env`, `volumes` and `volumeMounts` in a Pod.
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# Servers of Proconsul or Consul that run elsewhere. Only for server.enabled: false.
externalServers:
  # Addresses for gossip, or queries for auto-join, as in retry_join.
  hosts: []
  # Needs secrets.ca. Without secrets.clientCertificate, the agents use auto_encrypt.
  tls: true
  # Needs secrets.clientToken.
  acls: true
  # Needs secrets.gossip.
  gossipEncryption: true

# The Service NAME, with the servers' HTTPS API and web UI.
service:
  # ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []

# An Ingress for the web UI, and for the HTTP API that it calls.
ingress:
  enabled: false
  className: ""
  # The controller must speak HTTPS to the servers.
  annotations:
    nginx.ingress.kubernetes.io/backend-protocol: HTTPS
  # Names such as consul.example.com.
  hosts: []
  # Items such as { secretName: consul-ui, hosts: [consul.example.com] }.
  tls: []
  # Accepts an empty `tls`. Tokens then travel in clear text, unless a load balancer or the
  # controller itself has the certificate.
  allowWithoutTLS: false

# Lets only the release's own Pods reach the agents, and these peers. Each list has the form of
# `from` in a NetworkPolicy, but an empty one admits nobody.
networkPolicy:
  enabled: false
  # The HTTPS API and the web UI: your programs, the ingress controller and Prometheus.
  apiFrom: []
  # DNS, with dns.enabled.
  dnsFrom:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: kube-system } }
  # Gossip and RPC: servers and client agents outside of this release.
  agentsFrom: []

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
  # The Services of these namespaces get names without the namespace.
  bareNameNamespaces: []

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
