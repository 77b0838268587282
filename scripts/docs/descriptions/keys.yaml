# The meaning of each key of core/config/schema/keys.ts, under its heading in
# docs/reference/configuration.md. Keys that are separated by commas share a text. The generator
# adds types, defaults and flags, links the names of other keys, and describes renamed keys and
# those without effect by itself.

The node:
  node_name: The name of this node, which must be unique in the cluster. The default is the host name.
  node_id: A UUID that identifies this node permanently. By default the agent generates one, and
    stores it in its data directory.
  disable_host_node_id: Generates a random node ID. If false, the ID is derived from the machine's ID.
  locality.region: The region of this node. The catalog stores and returns it; only Envoy routes by it.
  locality.zone: The zone of this node within its region.
  node_meta: Key-value metadata that the catalog stores with this node. Requests can select nodes by
    them with `?node-meta=KEY:VALUE`.
  datacenter: The datacenter that this agent belongs to. The name may have letters, digits, `-` and
    `_`, and is converted to lower case.
  primary_datacenter: The datacenter that is authoritative for ACL policies, global tokens,
    intentions and config entries. The default is the agent's own.
  data_dir: The directory for the agent's state, which on a server includes the Raft log and
    snapshots. It is required unless the agent runs with `-dev` or is embedded.
  pid_file: A file to which the agent writes its process ID.
  auto_reload_config: Reloads the configuration when one of its files changes.
  plugins: The modules to load as plugins, each with a block that can have `token`, `required` and `config`, as in
    `plugins { "./seeds.mjs" {} }`. A module is a package, or a path relative to the file that names it.
    A reload applies only a new `token`.
  reported_version: The release of Consul that this agent claims to be. Other agents, Nomad and
    Terraform read it, and expect the features of that release.
  protocol: The version of Consul's protocol that this agent advertises, 2 or 3.
  enable_debug: Serves the profiles below `/debug/pprof/` even if ACLs are disabled. With ACLs they are
    always served, and need `operator:read`.

Servers:
  server: Makes this agent a server, which holds the replicated state and takes part in Raft.
  bootstrap_expect: The number of servers to wait for before the first leader is elected. Give all
    servers of a new cluster the same number.
  bootstrap: Lets this server elect itself as the leader of a new cluster. Set it on at most one
    server per datacenter. With join addresses, an empty server first looks for an existing cluster
    there, and joins it. It waits 3 s for addresses that refuse the connection, and 15 s for ones
    that do not respond.
  read_replica: Makes this server receive the Raft log and serve reads, without voting.
  restore: The path of a snapshot to initialize a new cluster from. The servers serve no catalog
    data until it is restored. A cluster that already has state ignores this key.
  restore_partial: Lets `restore` skip the data that Proconsul does not support, instead of
    rejecting the snapshot.
  snapshot_copy: Makes this agent a read-only server without gossip, which serves the snapshot that
    you load with `consul snapshot restore`.
  performance.raft_multiplier: Sets fixed Raft timeouts, on a scale from 1 to 10. The heartbeat and
    election timeouts are this many seconds, and the leader's lease is half as long. By default the
    timeouts correspond to a multiplier of 5, but [the heartbeat timeout
    adapts](limits.md#the-heartbeat-timeout) from 0.8 s to 5 s, and a leader steps down after 5 s.
  performance.rpc_hold_timeout: How long a request waits for a leader or a server before it fails. Without a leader, a request at a client agent takes about twice as long (14 s by default), because the agent tries again after a server has waited.
  raft_snapshot_threshold: The number of new log entries after which a server takes a snapshot. 0 means
    16,384. An idle server takes one at a quarter of this number.
  raft_snapshot_interval: The minimum time between two snapshots of a busy server. In a cluster, each
    server also delays a snapshot at random by up to this time. 0 means 30 seconds.
  raft_trailing_logs: The number of log entries that a server keeps after a snapshot, so that a slow
    follower can catch up without one. 0 means 10,240.
  raft_skip_entries: The IDs of committed log entries that a server does not apply. Set it only to
    [recover from an entry that stops the servers](../guides/recovery.md#a-log-entry-cannot-be-applied),
    and give all servers of the datacenter the same list.
  session_ttl_min: The shortest TTL that a session may have. 0 means 10 seconds.

Autopilot:
  autopilot.cleanup_dead_servers: Lets the leader remove failed servers from the Raft configuration.
    Like all keys of `autopilot`, it applies only to the first leader of a cluster. Later, use
    `consul operator autopilot set-config`.
  autopilot.last_contact_threshold: A server is unhealthy if it has had no contact with the leader for
    longer than this.
  autopilot.max_trailing_logs: A server is unhealthy if its log is more than this many entries behind
    the leader's.
  autopilot.min_quorum: Failed servers are removed only while at least this many servers remain.
  autopilot.server_stabilization_time: How long a new server must be healthy before it becomes a voter.
  autopilot.disable_upgrade_migration, autopilot.redundancy_zone_tag, autopilot.upgrade_version_tag:
    A setting of Consul Enterprise. It is stored and shown, but has no effect, and the agent warns.

Addresses:
  bind_addr: The IP address on which the agent listens for other agents, for both gossip and RPC.
  advertise_addr: The IP address at which other agents reach this one. The default is `bind_addr`, or
    the machine's private address if that is `0.0.0.0`.
  advertise_addr_ipv4: The node's tagged address `lan_ipv4`. It is also the default for
    `advertise_addr` if the agent binds to IPv4.
  advertise_addr_ipv6: The node's tagged address `lan_ipv6`. It is also the default for
    `advertise_addr` if the agent binds to IPv6.
  advertise_addr_wan: The IP address at which other datacenters reach this agent. The default is
    `advertise_addr`.
  advertise_addr_wan_ipv4: The node's tagged address `wan_ipv4`. It is also the default for
    `advertise_addr_wan` if the agent advertises IPv4.
  advertise_addr_wan_ipv6: The node's tagged address `wan_ipv6`. It is also the default for
    `advertise_addr_wan` if the agent advertises IPv6.
  tagged_addresses: Additional addresses of this node, by tag. The agent sets `lan` and `wan` itself.
  translate_wan_addrs: Makes DNS and HTTP responses about other datacenters return the WAN addresses of
    their nodes.
  serf_lan: The IP address on which the agent listens for gossip of its datacenter. The default is
    `bind_addr`.
  serf_wan: The IP address on which a server listens for gossip between datacenters. The default is
    `bind_addr`.
  client_addr: The IP addresses on which HTTP, HTTPS and DNS are served, separated by spaces.
  addresses.http: The addresses of the HTTP API, instead of `client_addr`. `unix:///PATH` names a Unix
    socket.
  addresses.https: The addresses of the HTTPS API, instead of `client_addr`.
  addresses.dns: The IP addresses of the DNS interface, instead of `client_addr`.
  addresses.dns_tls: The IP addresses of DNS over TLS, instead of those of plain DNS.
  unix_sockets.user: The user who owns the Unix sockets that the agent creates.
  unix_sockets.group: The group of the Unix sockets that the agent creates.
  unix_sockets.mode: The permissions of the Unix sockets that the agent creates, in octal, such as
    `"660"`.

Ports:
  ports.http: The port of the HTTP API and the web UI. -1 turns it off.
  ports.https: The port of the HTTP API and the web UI over TLS. -1 turns it off.
  ports.dns: The port of the DNS interface, for UDP and TCP. -1 turns it off.
  ports.dns_tls: The port of DNS over TLS, which uses the certificate of HTTPS. -1 turns it off.
  ports.server: The TCP port on which a server accepts RPC and Raft traffic.
  ports.serf_lan: The port for gossip within the datacenter, for UDP and TCP.
  ports.serf_wan: The port for gossip between the servers of all datacenters, for UDP and TCP. -1 turns
    it off.
  ports.sidecar_min_port: The lowest port that the agent assigns to a sidecar service without a port of
    its own. 0 turns the assignment off.
  ports.sidecar_max_port: The highest port that the agent assigns to a sidecar service.

Joining and leaving:
  retry_join: Agents to join, retried until the join succeeds. An entry is `HOST`, `HOST:PORT`, or
    `provider=NAME key=value …` for an auto-join provider; `consul discover` describes the providers.
  retry_interval: The time between the attempts of `retry_join` that are logged and counted. The
    agent also retries in between, without logging those attempts.
  retry_max: How many times `retry_join` is retried before the agent gives up and exits. 0 means no
    limit.
  start_join: An older name of `retry_join`. Its addresses are added to that list.
  retry_join_wan: Servers of other datacenters to join, in the same way as `retry_join`.
  retry_interval_wan: The time between the attempts of `retry_join_wan`.
  retry_max_wan: How many times `retry_join_wan` is retried before the agent exits. 0 means no limit.
  start_join_wan: An older name of `retry_join_wan`. Its addresses are added to that list.
  join_code: A code from `consul invite`, which gives a new agent the addresses, keys and token of a
    cluster. It is also read from `CONSUL_JOIN_CODE`.
  atlas_join: Registers the agent at a rendezvous server, and joins the agents that are registered
    there under the same name.
  atlas_infrastructure: The name under which agents register for `atlas_join`, such as
    `me/infrastructure`.
  atlas_endpoint: The URL of the rendezvous server for `atlas_join`. The default is the environment
    variable `ATLAS_ENDPOINT`.
  atlas_token: The token for the rendezvous server. The default is the environment variable
    `ATLAS_TOKEN`.
  rejoin_after_leave: Makes the agent join the members that it knew before it stopped, even if it had
    left the cluster.
  leave_on_terminate: Makes the agent leave the cluster before it stops on SIGTERM. The default is true
    for a client agent and false for a server.
  skip_leave_on_interrupt: Makes the agent stop on SIGINT without leaving the cluster. The default is
    true for a server and false for a client agent.
  performance.leave_drain_time: How long a leaving server continues to serve requests, so that client
    agents can move to other servers.
  reconnect_timeout: How long a failed member of the datacenter is remembered before it is removed. 0
    means 72 hours.
  reconnect_timeout_wan: The same as `reconnect_timeout`, for the servers of other datacenters.

Gossip:
  encrypt: The key that encrypts gossip, in base64, as `consul keygen` prints it. It is used only while
    the data directory has no keyring file. After a rotation, update it and run `consul reload`.
  encrypt_verify_incoming: Rejects unencrypted gossip if a key is set. Set it to false while you
    introduce encryption to a running cluster.
  encrypt_verify_outgoing: Sends only encrypted gossip if there is a key. Set it to false while you
    introduce encryption to a running cluster.
  disable_keyring_file: Keeps the gossip keyring in memory only, so that the changes of
    `consul keyring` are lost when the agent stops.
  serf_lan_allowed_cidrs: The networks, such as `10.0.0.0/8`, in which members of the datacenter must
    have their addresses. An empty list allows any address.
  serf_wan_allowed_cidrs: The networks in which the servers of all datacenters must have their
    addresses. An empty list allows any address.
  disable_coordinates: Stops the agent from sending its network coordinate to the servers, and turns
    off its `/v1/coordinate/` routes.
  gossip_lan.gossip_interval, gossip_wan.gossip_interval: The time between two rounds of gossip.
  gossip_lan.gossip_nodes, gossip_wan.gossip_nodes: The number of random members that get the pending
    messages in each round of gossip.
  gossip_lan.probe_interval, gossip_wan.probe_interval: The time between two probes, each of which
    tests whether one member is alive.
  gossip_lan.probe_timeout, gossip_wan.probe_timeout: How long a probe waits for a direct response
    before it asks other members to try.
  gossip_lan.suspicion_mult, gossip_wan.suspicion_mult: Scales the time that a suspected member has to
    refute the suspicion before it is declared failed. The time also grows with the probe interval
    and with the logarithm of the number of members.
  gossip_lan.retransmit_mult, gossip_wan.retransmit_mult: Scales how often each message is gossiped.
    The count also grows with the logarithm of the number of members.

Services, checks and watches:
  service: One service to register, with [the keys of a service](#service-definitions).
  services: Several services to register, each with [the keys of a service](#service-definitions).
  check: One health check to register, with [the keys of a check](#check-definitions).
  checks: Several health checks to register, each with [the keys of a check](#check-definitions).
  enable_local_script_checks: Allows checks that run a command, if they are defined in configuration
    files. The default is the value of `enable_script_checks`.
  enable_script_checks: Allows checks that run a command, including those registered over HTTP. Anyone
    who may register a check can then run commands as the agent, so prefer
    `enable_local_script_checks`.
  allow_remote_check_types: The [check types of plugins](../guides/plugins.md#health-checks) that may be
    registered over HTTP, in addition to those whose plugin allows it. Anyone who may register a
    check can then run these types as the agent, with settings of their choice.
  check_output_max_size: The number of bytes of a check's output that are kept.
  check_update_interval: Delays the write to the catalog when only the output of a check has
    changed, by 0.5 to 1.5 times this duration. A status change is always written immediately. With
    0, changed output is also written immediately.
  discard_check_output: Drops the output of checks, so that changing output causes no writes.
  disable_remote_repair: Rejects the repair requests that other agents forward, such as `consul
    maint -node` and `consul checks run -node`.
  disable_remote_exec: Ignores the commands that `consul exec` sends.
  watches: Watches that the agent runs. Each has a `type` and its parameters, as in `consul watch`, and
    either a command in `args`, or `handler_type = "http"` with a URL in `http_handler_config.path`.

DNS:
  domain: The domain for DNS queries.
  alt_domain: A second domain for DNS queries.
  recursors: DNS servers to which queries for other domains are forwarded, each as `HOST` or
    `HOST:PORT`.
  dns_config.recursor_strategy: The order in which the recursors are queried, `sequential` or `random`.
  dns_config.recursor_timeout: How long the agent waits for one recursor.
  dns_config.only_passing: Leaves out instances with a check in the state `warning`. Critical instances
    are always left out.
  dns_config.service_ttl: The TTL of service records, such as `{ "*" = "5s", web = "30s" }`. A name that
    ends in `*` is a prefix. Services without a match have a TTL of 0.
  dns_config.node_ttl: The TTL of node records.
  dns_config.allow_stale: Lets any server answer a lookup from its own state, without the leader.
  dns_config.max_stale: If the server that answers a stale lookup has had no contact with the leader for
    longer than this, the lookup is repeated through the leader.
  dns_config.use_cache: Answers lookups from the agent's cache, which blocking queries keep up to date.
  dns_config.cache_max_age: How long the result of a prepared query is reused under
    `dns_config.use_cache`. 0 means one second.
  dns_config.serve_stale_max_age: How long a client agent that cannot reach any server answers
    service lookups from its last known state. 0 disables these stale responses.
  dns_config.a_record_limit: The maximum number of A or AAAA records in the response to a service
    query. 0 means as many as the other limits allow.
  dns_config.udp_answer_limit: The maximum number of records in a UDP response to a client that
    accepts only 512 bytes. Values above 8 count as 8.
  dns_config.enable_truncate: Sets the TC (truncated) flag on a UDP response that omits instances,
    so that the client retries over TCP.
  dns_config.disable_compression: Disables name compression in DNS responses.
  dns_config.enable_additional_node_meta_txt: Adds a node's metadata to responses, as TXT records in the
    additional section. Queries for TXT records always return the metadata.
  dns_config.soa.refresh: The field REFRESH of the SOA record, in seconds.
  dns_config.soa.retry: The field RETRY of the SOA record, in seconds.
  dns_config.soa.expire: The field EXPIRE of the SOA record, in seconds.
  dns_config.soa.min_ttl: The TTL and the field MINIMUM of the SOA record, in seconds. Resolvers cache
    negative responses for this long.

HTTP and the web UI:
  http_config.allow_write_http_from: The networks, such as `127.0.0.0/8`, from which methods other than
    GET, HEAD and OPTIONS are accepted. An empty list allows all.
  http_config.allowed_hosts: Additional host names under which browsers may use the agent, such as
    `consul.example.com`, `*.example.com` or `*`. The list protects against DNS rebinding.
  http_config.allowed_origins: Other origins whose web pages may send write requests, such as
    `https://example.com` or `*`.
  http_config.block_endpoints: Path prefixes, such as `/v1/kv`, for which requests are rejected.
  http_config.response_headers: Headers that are added to the responses of the HTTP API.
  http_config.max_header_bytes: The maximum size of a request line with its headers. 0 means 1 MiB.
    HTTP/2 allows at most 256 KiB.
  http_config.use_cache: Lets requests use the agent's cache with `?cached`. If false, the parameter is
    ignored.
  disable_http_unprintable_char_filter: Allows unprintable characters in event names, and in the
    names of keys that are written.
  disable_kv_key_validation: Allows new keys with a `..` segment. Set it on all servers, and on the
    agents that receive such writes.
  use_streaming_backend: Lets a client agent subscribe to the changes of services, and answer health
    queries and DNS queries from materialized views. If false, the agent fetches complete lists.
  default_query_time: How long a blocking query waits if it has no `?wait`.
  max_query_time: The maximum time that a blocking query may wait.
  discovery_max_stale: If above 0, service discovery reads that specify no consistency mode may be
    served by any server whose last contact with the leader is at most this old.
  cache.entry_fetch_rate: How many times per second the agent may fetch one cache entry from the
    servers. By default there is no limit.
  cache.entry_fetch_max_burst: How many times an entry may be fetched in a burst before
    `cache.entry_fetch_rate` applies.
  ui_config.enabled: Serves the built-in web UI on the ports of HTTP and HTTPS.
  ui_config.content_path: The path at which the web UI is served.
  ui_config.dir: A directory whose files are served instead of the built-in web UI.
  ui_config.dashboard_url_templates: Templates of links to your dashboards. The web UI shows the one
    named `service` on each service, and fills in `{{Service.Name}}` and `{{Datacenter}}`.

Limits:
  limits.http_max_conns_per_client: The maximum number of open HTTP connections per IP address.
    Additional connections get a 429 response. 0 turns this limit off.
  limits.https_handshake_timeout: How long a client of HTTPS may take for the TLS handshake.
  limits.kv_max_value_size: The maximum size of a value in the key-value store, in bytes. The agent that
    receives the HTTP request enforces the limit and returns 413, so set it on client agents too.
  limits.txn_max_req_len: The maximum body size of a request to `/v1/txn`, in bytes. If
    `limits.kv_max_value_size` is larger, it applies instead.
  limits.rpc_rate: How many requests per second this agent may send to the servers. A negative
    number means no limit. Session renewals are counted separately, at the same rate.
  limits.rpc_max_burst: How many requests this agent may send in a burst before `limits.rpc_rate`
    applies.
  limits.request_limits.mode: What a server does with requests beyond its
    [request rate limits](limits.md#request-rate-limits). `disabled` counts nothing, `permissive` logs
    and counts them, and `enforcing` also rejects them. Client agents ignore it.
  limits.request_limits.read_rate: How many reads per second this server accepts from all callers
    together. The burst size is ten times this rate. A negative number means no limit.
  limits.request_limits.write_rate: How many writes per second this server accepts from all callers
    together. The burst size is ten times this rate. A negative number means no limit.
  limits.rpc_max_conns_per_client: The maximum number of connections that one IP address may have
    open at the server port. 0 turns this limit off.
  limits.rpc_handshake_timeout: How long a new connection to the server port may take to announce its
    protocol, and to complete the TLS handshake.

History of changes:
  changes.max_count: The number of changes that the servers keep for `/v1/changes`. 0 keeps none. As
    with all keys of this section, the leader's value applies to all servers.
  changes.max_bytes: The maximum memory for the retained changes, in bytes.
  kv_history.max_versions: The number of versions that are kept of a key whose history is switched on,
    including the current one.
  kv_history.max_bytes: The maximum memory for the earlier versions of all keys, in bytes.
  kv_history.prefixes[].prefix: A prefix of keys that has its own limit of versions. The longest
    matching prefix applies.
  kv_history.prefixes[].max_versions: The number of versions that are kept of each key with that prefix. Above 0, it also enables their history.

Access control:
  acl.enabled: Enables ACLs. Set it on every agent. By default they are off, unless `acl_datacenter`
    is set.
  acl.default_policy: The policy for requests that match no rule, `allow` or `deny`. The default is
    `allow`.
  acl.down_policy: The policy that applies while a token cannot be resolved because the servers are
    unreachable. `extend-cache`, the default, keeps using expired cache entries, and `async-cache`
    also renews them in the background. The other values are `allow` and `deny`.
  acl.token_ttl: How long an agent caches a token that it fetched from the servers. The default is
    30 seconds.
  acl.policy_ttl: How long an agent caches a policy that it fetched from the servers.
  acl.role_ttl: How long an agent caches a role that it fetched from the servers. The default is 30
    seconds.
  acl.enable_key_list_policy: Requires the permission `list` on a prefix to list its keys. It is off by
    default.
  acl.enable_token_persistence: Keeps the tokens of `consul acl set-agent-token` in the data directory,
    so that they survive a restart. Such a token takes precedence over `acl.tokens`, also at a reload.
  acl.enable_token_replication: Makes the servers of a secondary datacenter copy the global tokens of
    the primary one. It is off by default.
  acl.issue_agent_tokens: Makes this server create an agent token for itself, and one for each client
    agent that joins with a join code. It is only for servers of the primary datacenter.
  acl.tokens.initial_management: The secret of a management token that the leader of the primary
    datacenter creates, as an alternative to `consul acl bootstrap`. If you delete the token, it is
    not created again; set a new secret to get a new one.
  acl.tokens.default: The token for requests that have no token.
  acl.tokens.agent: The token for the agent's own work, such as registering its node and sending its
    coordinate.
  acl.tokens.agent_recovery: A secret that only this agent accepts, for its own endpoints, even when no
    server can be reached.
  acl.tokens.config_file_service_registration: The token for services and checks in configuration files
    that do not specify their own token.
  acl.tokens.dns: The token for DNS lookups, instead of `acl.tokens.default`.
  acl.tokens.replication: The token with which the servers of a secondary datacenter read from the
    primary one.

TLS:
  tls.defaults.ca_file: A PEM file with the certificate authorities against which the certificates of
    others are verified. Each key of `tls.defaults` applies to both the server port and HTTPS, unless
    `tls.internal_rpc` or `tls.https` has its own value.
  tls.defaults.ca_path: A directory of such PEM files. It is used if there is no `tls.defaults.ca_file`.
  tls.defaults.cert_file: A PEM file with this agent's certificate.
  tls.defaults.key_file: A PEM file with the private key of that certificate.
  tls.defaults.tls_min_version: The oldest version of TLS that is accepted, `TLSv1_2` or `TLSv1_3`. The
    default is 1.2, and older versions count as 1.2.
  tls.defaults.tls_cipher_suites: The cipher suites of TLS 1.2, by their IANA names and separated by
    commas. Only `TLS_ECDHE_…` suites are accepted. By default, the agent serves those with AES-GCM,
    ChaCha20-Poly1305 or AES-CBC with SHA-1, and uses the runtime's list for outgoing connections.
  tls.defaults.verify_incoming: Requires callers to present a certificate that one of the authorities
    has signed. It is off by default. A reload does not close open connections.
  tls.defaults.verify_outgoing: Uses TLS for all connections to servers, and verifies their
    certificates. It is off by default.
  tls.defaults.verify_server_hostname: Requires servers to present a certificate for
    `server.DATACENTER.DOMAIN`, so that a client agent cannot impersonate a server. It implies
    `tls.defaults.verify_outgoing`, and is off by default.
  tls.internal_rpc.ca_file: Overrides `tls.defaults.ca_file` for traffic between agents.
  tls.internal_rpc.ca_path: Overrides `tls.defaults.ca_path` for traffic between agents.
  tls.internal_rpc.cert_file: Overrides `tls.defaults.cert_file` for traffic between agents.
  tls.internal_rpc.key_file: Overrides `tls.defaults.key_file` for traffic between agents.
  tls.internal_rpc.tls_min_version: Overrides `tls.defaults.tls_min_version` for traffic between agents.
  tls.internal_rpc.tls_cipher_suites: Overrides `tls.defaults.tls_cipher_suites` for traffic between
    agents.
  tls.internal_rpc.verify_incoming: Overrides `tls.defaults.verify_incoming` for the server port.
  tls.internal_rpc.verify_outgoing: Overrides `tls.defaults.verify_outgoing`.
  tls.internal_rpc.verify_server_hostname: Overrides `tls.defaults.verify_server_hostname`.
  tls.https.ca_file: Overrides `tls.defaults.ca_file` for HTTPS and DNS over TLS.
  tls.https.ca_path: Overrides `tls.defaults.ca_path` for HTTPS and DNS over TLS.
  tls.https.cert_file: Overrides `tls.defaults.cert_file` for HTTPS and DNS over TLS.
  tls.https.key_file: Overrides `tls.defaults.key_file` for HTTPS and DNS over TLS.
  tls.https.tls_min_version: Overrides `tls.defaults.tls_min_version` for HTTPS and DNS over TLS.
  tls.https.tls_cipher_suites: Overrides `tls.defaults.tls_cipher_suites` for HTTPS and DNS over TLS.
  tls.https.verify_incoming: Overrides `tls.defaults.verify_incoming` for HTTPS and DNS over TLS.
  enable_agent_tls_for_checks: Makes health checks use the authorities and the certificate of traffic
    between agents.
  auto_encrypt.allow_tls: Makes this server sign certificates for client agents. It implies
    `connect.enabled`.
  auto_encrypt.tls: Makes this client agent get its certificate from the servers. It needs a CA file to
    verify them.
  auto_encrypt.dns_san: Additional DNS names for the certificate of `auto_encrypt.tls`.
  auto_encrypt.ip_san: Additional IP addresses for the certificate of `auto_encrypt.tls`.

Connect and config entries:
  connect.enabled: Enables the certificate authority for services. The setting has an effect only on
    servers.
  connect.ca_provider: The provider of that authority. Only `consul`, the default, works.
  connect.ca_config: Settings of that authority, such as `leaf_cert_ttl`, `private_key_type`,
    `private_key` and `root_cert`. They apply only until the first root certificate is created.
    Later, use `consul connect ca set-config`.
  default_intention_policy: The policy for connections that match no intention, `allow` or `deny`.
    The default is `acl.default_policy` if ACLs are on, and otherwise `allow`.
  config_entries.bootstrap: Config entries that the leader of the primary datacenter creates once. If
    you change or delete one, it stays that way.
  enable_central_service_config: Merges the config entries `proxy-defaults` and `service-defaults` into
    the proxies that are registered with this agent.

Logs:
  log_level: The least severe level that is logged, which is `trace`, `debug`, `info`, `warn` or `err`,
    in upper or lower case.
  log_json: Changes the format of the log to one JSON object per line. This includes the banner,
    errors during the start, and what plugins print with `console.log`. Errors in the command line,
    or in a configuration file that cannot be parsed, are printed as JSON only if you use the flag.
    The error for an argument or variable that is not UTF-8 remains plain text.
  log_file: Also appends the log to this file. A path that ends with a slash means `consul.log` in
    that directory. Rotation renames the file, for example to `consul-TIMESTAMP.log`.
  log_rotate_bytes: The size at which the log file is rotated. 0 means no limit.
  log_rotate_duration: The time after which the log file is rotated. The default is 24 hours.
  log_rotate_max_files: How many rotated log files are kept. 0 keeps all, and a negative number none.
  enable_syslog: Also sends the log to the machine's syslog daemon. It needs Linux.
  syslog_facility: The facility under which `enable_syslog` logs, such as `DAEMON` or `LOCAL0`.

The audit log:
  audit.enabled: Records each write and each denied request in [the audit log](../guides/audit-log.md).
    It needs at least one sink.
  audit.rpc_enabled: Whether a server also records the calls of other agents on its server port.
  audit.sink.*.name: The name of the sink in warnings. The default is the label of its block.
  audit.sink.*.type: Only `file`, which is the default.
  audit.sink.*.format: Only `json`, which is the default.
  audit.sink.*.path: The file to write, or `/dev/stdout` or `/dev/stderr`. With rotation, each file has
    a timestamp before its extension.
  audit.sink.*.delivery_guarantee: Only `best-effort`, which is the default. Entries that cannot be
    written are dropped and counted.
  audit.sink.*.mode: The octal mode of new files. The default is `0600`.
  audit.sink.*.rotate_bytes: The size at which a new file is started. 0 means no limit.
  audit.sink.*.rotate_duration: The age at which a new file is started. By default there is no limit.
  audit.sink.*.rotate_max_files: How many older files are kept in each of
    [the two series](../guides/audit-log.md#files-and-rotation). 0 keeps all.

Telemetry:
  telemetry.prometheus_retention_time: How long `/v1/agent/metrics?format=prometheus` shows a metric
    after its last value. 0 turns that format off.
  telemetry.statsd_address: The `HOST:PORT` of a statsd server, which gets the metrics over UDP.
  telemetry.statsite_address: The `HOST:PORT` of a statsite server, which gets the metrics over TCP.
  telemetry.dogstatsd_addr: The `HOST:PORT` of a DogStatsD server, which gets the metrics with their
    labels as tags. On Linux, `unix://PATH` names its socket instead. For that, the npm package on
    Node needs `npm install koffi`.
  telemetry.dogstatsd_tags: Tags, such as `env:prod`, that DogStatsD gets with every metric.
  telemetry.metrics_prefix: The first part of the name of every [metric](metrics.md).
  telemetry.disable_hostname: Leaves the host name out of the names of gauges. It is true by default
    in an agent from `createAgent`.
  telemetry.prefix_filter: Rules that keep or drop metrics by name prefix, such as
    `+consul.raft` and `-consul.api`. The longest matching prefix decides. The metric `rpc.server.call` is
    off unless a rule is exactly `+consul.rpc.server.call`.
  telemetry.filter_default: Keeps the metrics that no rule of `telemetry.prefix_filter` matches.

Older names:
  acl_datacenter: Names the `primary_datacenter`, and switches ACLs on unless `acl.enabled` is false.
  acl_default_policy: Applies if `acl.default_policy` is not set.
  acl_down_policy: Applies if `acl.down_policy` is not set.
  acl_enable_key_list_policy: Applies if `acl.enable_key_list_policy` is not set.
  acl_ttl: Applies if `acl.token_ttl` is not set.
  acl_token: Applies if `acl.tokens.default` is not set.
  acl_agent_token: Applies if `acl.tokens.agent` is not set.
  acl_agent_master_token: Applies if `acl.tokens.agent_recovery` is not set.
  acl_master_token: Applies if `acl.tokens.initial_management` is not set.
  acl_replication_token: Applies if `acl.tokens.replication` is not set. It also makes
    `acl.enable_token_replication` true by default.
  enable_acl_replication: Applies if `acl.enable_token_replication` is not set.
  ca_file: Applies if neither `tls.defaults.ca_file` nor `tls.defaults.ca_path` is set.
  ca_path: Applies if none of `ca_file`, `tls.defaults.ca_file` and `tls.defaults.ca_path` is set.
  cert_file: Applies if `tls.defaults.cert_file` is not set.
  key_file: Applies if `tls.defaults.key_file` is not set.
  tls_min_version: Applies if `tls.defaults.tls_min_version` is not set.
  tls_cipher_suites: Applies if `tls.defaults.tls_cipher_suites` is not set.
  verify_incoming: Applies if `tls.defaults.verify_incoming` is not set.
  verify_incoming_https: Makes `tls.https.verify_incoming` true by default.
  verify_incoming_rpc: Makes `tls.internal_rpc.verify_incoming` true by default.
  verify_outgoing: Applies if `tls.defaults.verify_outgoing` is not set.
  verify_server_hostname: Applies if `tls.defaults.verify_server_hostname` is not set.

Keys that are refused:
  auto_config.enabled: The agent does not start if this is true, because it would run without the keys
    and certificates that it expects. Use `join_code` or `auto_encrypt.tls`.
  segment, segments[].name, segments[].bind, segments[].advertise, segments[].port, segments[].rpc_listener:
    The agent does not start with a network segment, which is a feature of Consul Enterprise.
  tls.https.verify_server_hostname, tls.grpc.verify_server_hostname: The agent does not start if this is
    true, because it would protect nothing. Use `tls.internal_rpc.verify_server_hostname`.
