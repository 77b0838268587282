# The meaning of each key of core/config/schema/definition-keys.ts, in the format of keys.yaml.

Service definitions:
  service.name: The name under which the service is found, as in `NAME.service.consul`. It is required.
  service.id: Identifies this instance among the services of its agent. The default is the name.
  service.address: The IP address or host name of the instance. Without one, clients use the node's.
  service.port: The port of the instance.
  service.ports[].name: The name of one of several ports, which a service has instead of `service.port`.
    DNS answers for `SERVICE.service.NAME.port.consul`.
  service.ports[].port: The port number.
  service.ports[].default: Marks the port that is shown to clients that know only one.
  service.socket_path: The Unix socket of the instance, instead of an address and a port.
  service.locality.region: The region of the instance. Only Envoy routes by it.
  service.locality.zone: The zone of the instance within its region.
  service.tags: Labels by which DNS and HTTP can select instances, as in `TAG.NAME.service.consul`.
  service.meta: Key-value metadata that the catalog stores with the instance.
  service.tagged_addresses.*.address: An additional address of the instance, under a tag such as `wan`.
  service.tagged_addresses.*.port: The port that belongs to that address.
  service.check: One health check of the instance, with [the keys of a check](#check-definitions).
  service.checks: Several health checks of the instance.
  service.weights.passing: The weight in SRV records while all checks pass. The default is 1.
  service.weights.warning: The weight in SRV records while a check warns. The default is 1.
  service.enable_tag_override: Lets others change the tags in the catalog. Otherwise the agent restores
    those of the definition.
  service.token: The ACL token with which the agent registers the service in the catalog.
  service.kind: Empty for an ordinary service, or `connect-proxy` for a proxy. The kinds
    `mesh-gateway`, `ingress-gateway` and `terminating-gateway` are stored, but need Envoy.
  service.connect.native: Declares that the service accepts Connect's mutual TLS itself, without a proxy.
  service.connect.sidecar_service: Also registers a proxy for this service. The block is a service
    definition that may be empty, because its name, port, destination and checks have defaults.
  service.proxy.destination_service_name: The name of the service for which this proxy accepts
    connections.
  service.proxy.destination_service_id: The ID of the instance on this agent to which the proxy belongs.
  service.proxy.local_service_address: The address at which the proxy reaches that instance. The default
    is `127.0.0.1`.
  service.proxy.local_service_port: The port at which the proxy reaches that instance. For a sidecar,
    the default is the port of its service.
  service.proxy.config: Settings that the proxy reads, such as `local_connect_timeout_ms` and
    `handshake_timeout_ms` for `consul connect proxy`.
  service.proxy.upstreams[].destination_name: The service or prepared query to which the proxy forwards
    local connections.
  service.proxy.upstreams[].destination_type: Either `service`, the default, or `prepared_query`.
  service.proxy.upstreams[].datacenter: The datacenter of the destination. The default is the agent's.
  service.proxy.upstreams[].destination_namespace: A setting of Consul Enterprise. The value is stored,
    and the built-in proxy ignores it.
  service.proxy.upstreams[].local_bind_address: The address on which the proxy listens for this
    upstream. The default is `127.0.0.1`.
  service.proxy.upstreams[].local_bind_port: The port on which the proxy listens for this upstream.
  service.proxy.upstreams[].config: Settings that the proxy reads for this upstream, such as
    `connect_timeout_ms`.
  service.proxy.mesh_gateway.mode, service.proxy.upstreams[].mesh_gateway.mode: How Envoy would use mesh
    gateways. The value is stored, and the built-in proxy ignores it.
  service.proxy.mode: With `transparent`, Envoy gets all traffic of its service. The value is stored, and the
    built-in proxy refuses to start with it.
  service.proxy.local_service_socket_path: The Unix socket at which Envoy reaches its service. For a sidecar,
    the default is the `socket_path` of its service. The built-in proxy refuses to start with it.
  service.proxy.upstreams[].local_bind_socket_path, service.proxy.upstreams[].local_bind_socket_mode:
    The Unix socket on which Envoy listens for this upstream, and its mode. The value is stored, and
    the built-in proxy refuses to start with a socket.
  service.proxy.upstreams[].destination_peer: The cluster peer of the destination. The value is stored, but
    there are no peerings, so the built-in proxy refuses to start with it.
  service.proxy.upstreams[].destination_partition: A setting of Consul Enterprise. The value is stored, and the
    built-in proxy ignores it.
  service.proxy.transparent_proxy.outbound_listener_port, service.proxy.transparent_proxy.dialed_directly, service.proxy.mutual_tls_mode:
    A setting of a transparent Envoy. The value is stored, and the built-in proxy ignores it.
  service.proxy.access_logs.enabled, service.proxy.access_logs.disable_listener_logs, service.proxy.access_logs.type, service.proxy.access_logs.path, service.proxy.access_logs.json_format, service.proxy.access_logs.text_format:
    Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
  service.proxy.envoy_extensions[].name, service.proxy.envoy_extensions[].required, service.proxy.envoy_extensions[].arguments, service.proxy.envoy_extensions[].consul_version, service.proxy.envoy_extensions[].envoy_version:
    Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
  service.proxy.expose.checks: Asks Envoy to expose the paths of the service's checks. The value is
    stored, and checks go straight to the service.
  service.proxy.expose.paths[].path, service.proxy.expose.paths[].local_path_port, service.proxy.expose.paths[].listener_port, service.proxy.expose.paths[].protocol:
    Describes a path that Envoy would serve without mutual TLS. The value is stored, and the built-in
    proxy ignores it.

Check definitions:
  check.name: A human-readable name. A check that is not part of a service definition needs one.
  check.id: Identifies the check on its agent. The default is the name, or `service:ID` within a service
    definition, followed by `:1`, `:2` and so on if the service has several checks.
  check.service_id: The instance to which the check belongs. Without one, the check is about the node,
    and its failure affects all services there.
  check.notes: A human-readable note, which the agent only stores.
  check.status: The status before the first result, which is `passing`, `warning` or, by default,
    `critical`.
  check.token: The ACL token with which the agent registers the check in the catalog.
  check.interval: The time between two runs, at least one second. Every kind but TTL and alias checks
    needs it.
  check.timeout: How long one run may take. The default is 30 seconds for a command, and otherwise 10.
  check.http: A URL to request. A status of 2xx passes, 429 is a warning, and anything else is critical.
  check.method: The method of an HTTP check. The default is GET.
  check.header: The headers of an HTTP check, each with a list of values.
  check.body: The body of the request of an HTTP check.
  check.disable_redirects: Makes an HTTP check treat a redirect as the final response, instead of
    following it.
  check.tcp: A `HOST:PORT` to connect to. The check passes if the connection is accepted.
  check.tcp_use_tls: Makes a TCP check also complete a TLS handshake.
  check.udp: A `HOST:PORT` to send a datagram to. The check passes whether or not a response
    arrives, and is critical if the datagram is refused.
  check.grpc: A `HOST:PORT` or `HOST:PORT/SERVICE` to query with gRPC's health checking protocol.
  check.grpc_use_tls: Makes a gRPC check use TLS.
  check.h2ping: A `HOST:PORT` that must answer a PING frame of HTTP/2.
  check.h2ping_use_tls: Makes an `h2ping` check use TLS. The default is true.
  check.tls_server_name: The name that the target's certificate must have. The default is the host that
    the check connects to.
  check.tls_skip_verify: Accepts any certificate of the target.
  check.args: A command and its arguments. The exit code 0 passes, 1 is a warning, and any other is
    critical. It needs `enable_local_script_checks` or `enable_script_checks`.
  check.docker_container_id: Runs `check.args` in this Docker container.
  check.shell: Is accepted for Docker checks, and has no effect, because `check.args` names the program.
  check.os_service: A service of systemd, launchd or Windows that must be running.
  check.type: A [check type that a plugin provides](../guides/plugins.md#health-checks), such as `redis`. It
    needs `interval`, and cannot be combined with another kind of check.
  check.settings: The settings of that type, which its plugin validates. They stay on this agent, and
    no API returns them. They may have 65,536 characters as JSON, and 32 levels of nesting.
  check.ttl: Defines a check that the application updates itself, for example with
    `/v1/agent/check/pass/ID`. It becomes critical after this long without an update.
  check.alias_service: Defines a check that mirrors the health of the instance with this ID.
  check.alias_node: The node of `check.alias_service`, if that service is on another node. On its
    own, this key defines a check that mirrors the health of that node.
  check.success_before_passing: The number of successes in a row after which the check passes. By
    default one is enough. The first result of a new check counts immediately.
  check.failures_before_warning: The number of failures in a row after which the check warns. It may not
    exceed `check.failures_before_critical`. The first result of a new check counts immediately.
  check.failures_before_critical: The number of failures in a row after which the check is critical. By
    default one is enough. The first result of a new check counts immediately.
  check.deregister_critical_service_after: Removes the service when this check has been critical for
    this long. The minimum is one minute.
  check.output_max_size: The number of bytes of output that are kept, if it is lower than
    `check_output_max_size`.
