apiVersion: v2
name: proconsul
version: 1.0.0-rc.6
appVersion: 1.0.0-rc.6
description: Service discovery, health checks and a key-value store, with Consul's API
# The Service of the client agents needs internalTrafficPolicy.
kubeVersion: ">=1.26.0-0"
keywords: [consul, service-discovery]
