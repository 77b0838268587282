// scripts/reference generates this file from the tables in core/config/schema, and from
// scripts/docs/descriptions. Do not edit it.

/** The keys of a configuration file that do not belong to a plugin. */
export interface ConfigKeys {
  /** Applies if `acl.tokens.agent_recovery` is not set. */
  readonly acl_agent_master_token?: string | undefined;
  /** Applies if `acl.tokens.agent` is not set. */
  readonly acl_agent_token?: string | undefined;
  /** Names the `primary_datacenter`, and switches ACLs on unless `acl.enabled` is false. */
  readonly acl_datacenter?: string | undefined;
  /** Applies if `acl.default_policy` is not set. */
  readonly acl_default_policy?: string | undefined;
  /** Applies if `acl.down_policy` is not set. */
  readonly acl_down_policy?: string | undefined;
  /** Applies if `acl.enable_key_list_policy` is not set. */
  readonly acl_enable_key_list_policy?: boolean | undefined;
  /** Applies if `acl.tokens.initial_management` is not set. */
  readonly acl_master_token?: string | undefined;
  /**
   * Applies if `acl.tokens.replication` is not set. It also makes `acl.enable_token_replication`
   * true by default.
   */
  readonly acl_replication_token?: string | undefined;
  /** Applies if `acl.token_ttl` is not set. */
  readonly acl_ttl?: string | undefined;
  /** Applies if `acl.tokens.default` is not set. */
  readonly acl_token?: string | undefined;
  /** The block `acl`. */
  readonly acl?: {
    /**
     * Enables ACLs. Set it on every agent. By default they are off, unless `acl_datacenter` is set.
     */
    readonly enabled?: boolean | undefined;
    /**
     * Makes the servers of a secondary datacenter copy the global tokens of the primary one. It is
     * off by default.
     */
    readonly enable_token_replication?: boolean | undefined;
    /** How long an agent caches a policy that it fetched from the servers. */
    readonly policy_ttl?: string | undefined;
    /**
     * How long an agent caches a role that it fetched from the servers. The default is 30 seconds.
     */
    readonly role_ttl?: string | undefined;
    /**
     * How long an agent caches a token that it fetched from the servers. The default is 30 seconds.
     */
    readonly token_ttl?: string | undefined;
    /**
     * The policy that applies while a token cannot be resolved because the servers are unreachable.
     * `extend-cache`, the default, keeps using expired cache entries, and `async-cache` also renews
     * them in the background. The other values are `allow` and `deny`.
     */
    readonly down_policy?: string | undefined;
    /** The policy for requests that match no rule, `allow` or `deny`. The default is `allow`. */
    readonly default_policy?: string | undefined;
    /** Requires the permission `list` on a prefix to list its keys. It is off by default. */
    readonly enable_key_list_policy?: boolean | undefined;
    /** The block `tokens`. */
    readonly tokens?: {
      /** Another name of `acl.tokens.initial_management`. */
      readonly master?: string | undefined;
      /** The token with which the servers of a secondary datacenter read from the primary one. */
      readonly replication?: string | undefined;
      /** Another name of `acl.tokens.agent_recovery`. */
      readonly agent_master?: string | undefined;
      /** The token for requests that have no token. */
      readonly default?: string | undefined;
      /**
       * The token for the agent's own work, such as registering its node and sending its
       * coordinate.
       */
      readonly agent?: string | undefined;
      /** The list of `managed_service_provider` blocks. */
      readonly managed_service_provider?: readonly {
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly accessor_id?: string | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly secret_id?: string | undefined;
      }[];
      /**
       * The token for services and checks in configuration files that do not specify their own
       * token.
       */
      readonly config_file_service_registration?: string | undefined;
      /** The token for DNS lookups, instead of `acl.tokens.default`. */
      readonly dns?: string | undefined;
      /**
       * A secret that only this agent accepts, for its own endpoints, even when no server can be
       * reached.
       */
      readonly agent_recovery?: string | undefined;
      /**
       * The secret of a management token that the leader of the primary datacenter creates, as an
       * alternative to `consul acl bootstrap`. If you delete the token, it is not created again;
       * set a new secret to get a new one.
       */
      readonly initial_management?: string | undefined;
    };
    /** Ignored, because it is an internal setting of Consul. */
    readonly disabled_ttl?: string | undefined;
    /**
     * Keeps the tokens of `consul acl set-agent-token` in the data directory, so that they survive
     * a restart. Such a token takes precedence over `acl.tokens`, also at a reload.
     */
    readonly enable_token_persistence?: boolean | undefined;
    /** Ignored with a warning, because it belongs to Consul Enterprise. */
    readonly msp_disable_bootstrap?: boolean | undefined;
    /**
     * Makes this server create an agent token for itself, and one for each client agent that joins
     * with a join code. It is only for servers of the primary datacenter.
     */
    readonly issue_agent_tokens?: boolean | undefined;
  };
  /** The block `addresses`. */
  readonly addresses?: {
    /** The IP addresses of the DNS interface, instead of `client_addr`. */
    readonly dns?: string | undefined;
    /**
     * The addresses of the HTTP API, instead of `client_addr`. `unix:///PATH` names a Unix socket.
     */
    readonly http?: string | undefined;
    /** The addresses of the HTTPS API, instead of `client_addr`. */
    readonly https?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly grpc?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly grpc_tls?: string | undefined;
    /** The IP addresses of DNS over TLS, instead of those of plain DNS. */
    readonly dns_tls?: string | undefined;
  };
  /**
   * The IP address at which other agents reach this one. The default is `bind_addr`, or the
   * machine's private address if that is `0.0.0.0`.
   */
  readonly advertise_addr?: string | undefined;
  /**
   * The node's tagged address `lan_ipv4`. It is also the default for `advertise_addr` if the agent
   * binds to IPv4.
   */
  readonly advertise_addr_ipv4?: string | undefined;
  /**
   * The node's tagged address `lan_ipv6`. It is also the default for `advertise_addr` if the agent
   * binds to IPv6.
   */
  readonly advertise_addr_ipv6?: string | undefined;
  /**
   * The IP address at which other datacenters reach this agent. The default is `advertise_addr`.
   */
  readonly advertise_addr_wan?: string | undefined;
  /**
   * The node's tagged address `wan_ipv4`. It is also the default for `advertise_addr_wan` if the
   * agent advertises IPv4.
   */
  readonly advertise_addr_wan_ipv4?: string | undefined;
  /**
   * The node's tagged address `wan_ipv6`. It is also the default for `advertise_addr_wan` if the
   * agent advertises IPv6.
   */
  readonly advertise_addr_wan_ipv6?: string | undefined;
  /** The block `auto_config`. */
  readonly auto_config?: {
    /**
     * The agent does not start if this is true, because it would run without the keys and
     * certificates that it expects. Use `join_code` or `auto_encrypt.tls`.
     */
    readonly enabled?: boolean | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly intro_token?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly intro_token_file?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly server_addresses?: readonly (string | undefined)[] | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly dns_sans?: readonly (string | undefined)[] | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly ip_sans?: readonly (string | undefined)[] | undefined;
    /** The block `authorization`. */
    readonly authorization?: {
      /**
       * A value that asks for the feature gets the warning "servers do not issue settings for a
       * JWT; use a join code (consul invite) or auto_encrypt".
       */
      readonly enabled?: boolean | undefined;
      /** The block `static`. */
      readonly static?: {
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly claim_assertions?: readonly (string | undefined)[] | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly allow_reuse?: boolean | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly jwt_supported_algs?: readonly (string | undefined)[] | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly bound_audiences?: readonly (string | undefined)[] | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly claim_mappings?: Readonly<Record<string, string>> | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly list_claim_mappings?: Readonly<Record<string, string>> | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly oidc_discovery_url?: string | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly oidc_discovery_ca_cert?: string | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly jwks_url?: string | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly jwks_ca_cert?: string | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly jwt_validation_pub_keys?: readonly (string | undefined)[] | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly bound_issuer?: string | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly expiration_leeway?: string | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly not_before_leeway?: string | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly clock_skew_leeway?: string | undefined;
      };
    };
  };
  /** The block `autopilot`. */
  readonly autopilot?: {
    /**
     * Lets the leader remove failed servers from the Raft configuration. Like all keys of
     * `autopilot`, it applies only to the first leader of a cluster. Later, use `consul operator
     * autopilot set-config`.
     */
    readonly cleanup_dead_servers?: boolean | undefined;
    /** A server is unhealthy if it has had no contact with the leader for longer than this. */
    readonly last_contact_threshold?: string | undefined;
    /** A server is unhealthy if its log is more than this many entries behind the leader's. */
    readonly max_trailing_logs?: number | undefined;
    /** Failed servers are removed only while at least this many servers remain. */
    readonly min_quorum?: number | undefined;
    /** How long a new server must be healthy before it becomes a voter. */
    readonly server_stabilization_time?: string | undefined;
    /**
     * A setting of Consul Enterprise. It is stored and shown, but has no effect, and the agent
     * warns.
     */
    readonly disable_upgrade_migration?: boolean | undefined;
    /**
     * A setting of Consul Enterprise. It is stored and shown, but has no effect, and the agent
     * warns.
     */
    readonly redundancy_zone_tag?: string | undefined;
    /**
     * A setting of Consul Enterprise. It is stored and shown, but has no effect, and the agent
     * warns.
     */
    readonly upgrade_version_tag?: string | undefined;
  };
  /** The IP address on which the agent listens for other agents, for both gossip and RPC. */
  readonly bind_addr?: string | undefined;
  /**
   * Lets this server elect itself as the leader of a new cluster. Set it on at most one server per
   * datacenter. With join addresses, an empty server first looks for an existing cluster there, and
   * joins it. It waits 3 s for addresses that refuse the connection, and 15 s for ones that do not
   * respond.
   */
  readonly bootstrap?: boolean | undefined;
  /**
   * The number of servers to wait for before the first leader is elected. Give all servers of a new
   * cluster the same number.
   */
  readonly bootstrap_expect?: number | undefined;
  /** The block `cache`. */
  readonly cache?: {
    /**
     * How many times an entry may be fetched in a burst before `cache.entry_fetch_rate` applies.
     */
    readonly entry_fetch_max_burst?: number | undefined;
    /**
     * How many times per second the agent may fetch one cache entry from the servers. By default
     * there is no limit.
     */
    readonly entry_fetch_rate?: number | undefined;
  };
  /** Applies if neither `tls.defaults.ca_file` nor `tls.defaults.ca_path` is set. */
  readonly ca_file?: string | undefined;
  /** Applies if none of `ca_file`, `tls.defaults.ca_file` and `tls.defaults.ca_path` is set. */
  readonly ca_path?: string | undefined;
  /** Applies if `tls.defaults.cert_file` is not set. */
  readonly cert_file?: string | undefined;
  /** One health check to register, with the keys of a check. */
  readonly check?: CheckDefinitionInput | undefined;
  /** The number of bytes of a check's output that are kept. */
  readonly check_output_max_size?: number | undefined;
  /**
   * Delays the write to the catalog when only the output of a check has changed, by 0.5 to 1.5
   * times this duration. A status change is always written immediately. With 0, changed output is
   * also written immediately.
   */
  readonly check_update_interval?: string | undefined;
  /** Several health checks to register, each with the keys of a check. */
  readonly checks?: readonly CheckDefinitionInput[] | undefined;
  /** The IP addresses on which HTTP, HTTPS and DNS are served, separated by spaces. */
  readonly client_addr?: string | undefined;
  /** The block `config_entries`. */
  readonly config_entries?: {
    /**
     * Config entries that the leader of the primary datacenter creates once. If you change or
     * delete one, it stays that way.
     */
    readonly bootstrap?: readonly object[] | undefined;
  };
  /** The block `auto_encrypt`. */
  readonly auto_encrypt?: {
    /**
     * Makes this client agent get its certificate from the servers. It needs a CA file to verify
     * them.
     */
    readonly tls?: boolean | undefined;
    /** Additional DNS names for the certificate of `auto_encrypt.tls`. */
    readonly dns_san?: readonly (string | undefined)[] | undefined;
    /** Additional IP addresses for the certificate of `auto_encrypt.tls`. */
    readonly ip_san?: readonly (string | undefined)[] | undefined;
    /** Makes this server sign certificates for client agents. It implies `connect.enabled`. */
    readonly allow_tls?: boolean | undefined;
  };
  /** The block `connect`. */
  readonly connect?: {
    /**
     * Enables the certificate authority for services. The setting has an effect only on servers.
     */
    readonly enabled?: boolean | undefined;
    /** The provider of that authority. Only `consul`, the default, works. */
    readonly ca_provider?: string | undefined;
    /**
     * Settings of that authority, such as `leaf_cert_ttl`, `private_key_type`, `private_key` and
     * `root_cert`. They apply only until the first root certificate is created. Later, use `consul
     * connect ca set-config`.
     */
    readonly ca_config?: object | undefined;
    /**
     * A value that asks for the feature gets the warning "gateways carry no traffic, because that
     * needs Envoy; the servers of all datacenters must reach each other".
     */
    readonly enable_mesh_gateway_wan_federation?: boolean | undefined;
    /** Ignored, because it is an internal setting of Consul. */
    readonly test_ca_leaf_root_change_spread?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly enable_serverless_plugin?: boolean | undefined;
    /**
     * A value that asks for the feature gets the warning "virtual IPs, which need Envoy, are left
     * out".
     */
    readonly virtual_ip_cidr_v4?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "virtual IPs, which need Envoy, are left
     * out".
     */
    readonly virtual_ip_cidr_v6?: string | undefined;
  };
  /** The block `dns_config`. */
  readonly dns_config?: {
    /** Lets any server answer a lookup from its own state, without the leader. */
    readonly allow_stale?: boolean | undefined;
    /**
     * The maximum number of A or AAAA records in the response to a service query. 0 means as many
     * as the other limits allow.
     */
    readonly a_record_limit?: number | undefined;
    /** Disables name compression in DNS responses. */
    readonly disable_compression?: boolean | undefined;
    /**
     * Sets the TC (truncated) flag on a UDP response that omits instances, so that the client
     * retries over TCP.
     */
    readonly enable_truncate?: boolean | undefined;
    /**
     * If the server that answers a stale lookup has had no contact with the leader for longer than
     * this, the lookup is repeated through the leader.
     */
    readonly max_stale?: string | undefined;
    /** The TTL of node records. */
    readonly node_ttl?: string | undefined;
    /**
     * Leaves out instances with a check in the state `warning`. Critical instances are always left
     * out.
     */
    readonly only_passing?: boolean | undefined;
    /** How long the agent waits for one recursor. */
    readonly recursor_timeout?: string | undefined;
    /**
     * The TTL of service records, such as `{ "*" = "5s", web = "30s" }`. A name that ends in `*` is
     * a prefix. Services without a match have a TTL of 0.
     */
    readonly service_ttl?: Readonly<Record<string, string>> | undefined;
    /**
     * The maximum number of records in a UDP response to a client that accepts only 512 bytes.
     * Values above 8 count as 8.
     */
    readonly udp_answer_limit?: number | undefined;
    /**
     * Adds a node's metadata to responses, as TXT records in the additional section. Queries for
     * TXT records always return the metadata.
     */
    readonly enable_additional_node_meta_txt?: boolean | undefined;
    /** The block `soa`. */
    readonly soa?: {
      /** The field REFRESH of the SOA record, in seconds. */
      readonly refresh?: number | undefined;
      /** The field RETRY of the SOA record, in seconds. */
      readonly retry?: number | undefined;
      /** The field EXPIRE of the SOA record, in seconds. */
      readonly expire?: number | undefined;
      /**
       * The TTL and the field MINIMUM of the SOA record, in seconds. Resolvers cache negative
       * responses for this long.
       */
      readonly min_ttl?: number | undefined;
    };
    /** Answers lookups from the agent's cache, which blocking queries keep up to date. */
    readonly use_cache?: boolean | undefined;
    /**
     * How long the result of a prepared query is reused under `dns_config.use_cache`. 0 means one
     * second.
     */
    readonly cache_max_age?: string | undefined;
    /** Ignored with a warning, because it belongs to Consul Enterprise. */
    readonly prefer_namespace?: boolean | undefined;
    /** The order in which the recursors are queried, `sequential` or `random`. */
    readonly recursor_strategy?: string | undefined;
    /**
     * How long a client agent that cannot reach any server answers service lookups from its last
     * known state. 0 disables these stale responses.
     */
    readonly serve_stale_max_age?: string | undefined;
  };
  /** The domain for DNS queries. */
  readonly domain?: string | undefined;
  /** A second domain for DNS queries. */
  readonly alt_domain?: string | undefined;
  /**
   * DNS servers to which queries for other domains are forwarded, each as `HOST` or `HOST:PORT`.
   */
  readonly recursors?: readonly (string | undefined)[] | undefined;
  /**
   * The directory for the agent's state, which on a server includes the Raft log and snapshots. It
   * is required unless the agent runs with `-dev` or is embedded.
   */
  readonly data_dir?: string | undefined;
  /**
   * The datacenter that this agent belongs to. The name may have letters, digits, `-` and `_`, and
   * is converted to lower case.
   */
  readonly datacenter?: string | undefined;
  /** How long a blocking query waits if it has no `?wait`. */
  readonly default_query_time?: string | undefined;
  /** Ignored, because it tunes a feature that the agent does not have. */
  readonly disable_anonymous_signature?: boolean | undefined;
  /**
   * Stops the agent from sending its network coordinate to the servers, and turns off its
   * `/v1/coordinate/` routes.
   */
  readonly disable_coordinates?: boolean | undefined;
  /** Generates a random node ID. If false, the ID is derived from the machine's ID. */
  readonly disable_host_node_id?: boolean | undefined;
  /** Allows unprintable characters in event names, and in the names of keys that are written. */
  readonly disable_http_unprintable_char_filter?: boolean | undefined;
  /**
   * Keeps the gossip keyring in memory only, so that the changes of `consul keyring` are lost when
   * the agent stops.
   */
  readonly disable_keyring_file?: boolean | undefined;
  /** Ignores the commands that `consul exec` sends. */
  readonly disable_remote_exec?: boolean | undefined;
  /** Ignored, because it tunes a feature that the agent does not have. */
  readonly disable_update_check?: boolean | undefined;
  /** Drops the output of checks, so that changing output causes no writes. */
  readonly discard_check_output?: boolean | undefined;
  /**
   * If above 0, service discovery reads that specify no consistency mode may be served by any
   * server whose last contact with the leader is at most this old.
   */
  readonly discovery_max_stale?: string | undefined;
  /** Applies if `acl.enable_token_replication` is not set. */
  readonly enable_acl_replication?: boolean | undefined;
  /** Makes health checks use the authorities and the certificate of traffic between agents. */
  readonly enable_agent_tls_for_checks?: boolean | undefined;
  /**
   * Merges the config entries `proxy-defaults` and `service-defaults` into the proxies that are
   * registered with this agent.
   */
  readonly enable_central_service_config?: boolean | undefined;
  /**
   * Serves the profiles below `/debug/pprof/` even if ACLs are disabled. With ACLs they are always
   * served, and need `operator:read`.
   */
  readonly enable_debug?: boolean | undefined;
  /**
   * Allows checks that run a command, including those registered over HTTP. Anyone who may register
   * a check can then run commands as the agent, so prefer `enable_local_script_checks`.
   */
  readonly enable_script_checks?: boolean | undefined;
  /**
   * The check types of plugins that may be registered over HTTP, in addition to those whose plugin
   * allows it. Anyone who may register a check can then run these types as the agent, with settings
   * of their choice.
   */
  readonly allow_remote_check_types?: readonly (string | undefined)[] | undefined;
  /**
   * Allows checks that run a command, if they are defined in configuration files. The default is
   * the value of `enable_script_checks`.
   */
  readonly enable_local_script_checks?: boolean | undefined;
  /** Also sends the log to the machine's syslog daemon. It needs Linux. */
  readonly enable_syslog?: boolean | undefined;
  /**
   * The key that encrypts gossip, in base64, as `consul keygen` prints it. It is used only while
   * the data directory has no keyring file. After a rotation, update it and run `consul reload`.
   */
  readonly encrypt?: string | undefined;
  /**
   * Rejects unencrypted gossip if a key is set. Set it to false while you introduce encryption to a
   * running cluster.
   */
  readonly encrypt_verify_incoming?: boolean | undefined;
  /**
   * Sends only encrypted gossip if there is a key. Set it to false while you introduce encryption
   * to a running cluster.
   */
  readonly encrypt_verify_outgoing?: boolean | undefined;
  /** The block `gossip_lan`. */
  readonly gossip_lan?: {
    /** The number of random members that get the pending messages in each round of gossip. */
    readonly gossip_nodes?: number | undefined;
    /** The time between two rounds of gossip. */
    readonly gossip_interval?: string | undefined;
    /** The time between two probes, each of which tests whether one member is alive. */
    readonly probe_interval?: string | undefined;
    /** How long a probe waits for a direct response before it asks other members to try. */
    readonly probe_timeout?: string | undefined;
    /**
     * Scales the time that a suspected member has to refute the suspicion before it is declared
     * failed. The time also grows with the probe interval and with the logarithm of the number of
     * members.
     */
    readonly suspicion_mult?: number | undefined;
    /**
     * Scales how often each message is gossiped. The count also grows with the logarithm of the
     * number of members.
     */
    readonly retransmit_mult?: number | undefined;
  };
  /** The block `gossip_wan`. */
  readonly gossip_wan?: {
    /** The number of random members that get the pending messages in each round of gossip. */
    readonly gossip_nodes?: number | undefined;
    /** The time between two rounds of gossip. */
    readonly gossip_interval?: string | undefined;
    /** The time between two probes, each of which tests whether one member is alive. */
    readonly probe_interval?: string | undefined;
    /** How long a probe waits for a direct response before it asks other members to try. */
    readonly probe_timeout?: string | undefined;
    /**
     * Scales the time that a suspected member has to refute the suspicion before it is declared
     * failed. The time also grows with the probe interval and with the logarithm of the number of
     * members.
     */
    readonly suspicion_mult?: number | undefined;
    /**
     * Scales how often each message is gossiped. The count also grows with the logarithm of the
     * number of members.
     */
    readonly retransmit_mult?: number | undefined;
  };
  /** The block `http_config`. */
  readonly http_config?: {
    /** Path prefixes, such as `/v1/kv`, for which requests are rejected. */
    readonly block_endpoints?: readonly (string | undefined)[] | undefined;
    /**
     * The networks, such as `127.0.0.0/8`, from which methods other than GET, HEAD and OPTIONS are
     * accepted. An empty list allows all.
     */
    readonly allow_write_http_from?: readonly (string | undefined)[] | undefined;
    /** Headers that are added to the responses of the HTTP API. */
    readonly response_headers?: Readonly<Record<string, string>> | undefined;
    /** Lets requests use the agent's cache with `?cached`. If false, the parameter is ignored. */
    readonly use_cache?: boolean | undefined;
    /**
     * A value that asks for the feature gets the warning "has no effect; the built-in limits
     * apply".
     */
    readonly idle_timeout?: string | undefined;
    /**
     * The maximum size of a request line with its headers. 0 means 1 MiB. HTTP/2 allows at most 256
     * KiB.
     */
    readonly max_header_bytes?: number | undefined;
    /**
     * A value that asks for the feature gets the warning "has no effect; the built-in limits
     * apply".
     */
    readonly read_header_timeout?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "has no effect; the built-in limits
     * apply".
     */
    readonly read_timeout?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "has no effect; the built-in limits
     * apply".
     */
    readonly write_timeout?: string | undefined;
    /**
     * Additional host names under which browsers may use the agent, such as `consul.example.com`,
     * `*.example.com` or `*`. The list protects against DNS rebinding.
     */
    readonly allowed_hosts?: readonly (string | undefined)[] | undefined;
    /**
     * Other origins whose web pages may send write requests, such as `https://example.com` or `*`.
     */
    readonly allowed_origins?: readonly (string | undefined)[] | undefined;
  };
  /** Applies if `tls.defaults.key_file` is not set. */
  readonly key_file?: string | undefined;
  /**
   * Makes the agent leave the cluster before it stops on SIGTERM. The default is true for a client
   * agent and false for a server.
   */
  readonly leave_on_terminate?: boolean | undefined;
  /** The block `limits`. */
  readonly limits?: {
    /**
     * The maximum number of open HTTP connections per IP address. Additional connections get a 429
     * response. 0 turns this limit off.
     */
    readonly http_max_conns_per_client?: number | undefined;
    /** How long a client of HTTPS may take for the TLS handshake. */
    readonly https_handshake_timeout?: string | undefined;
    /**
     * How long a new connection to the server port may take to announce its protocol, and to
     * complete the TLS handshake.
     */
    readonly rpc_handshake_timeout?: string | undefined;
    /** How many requests this agent may send in a burst before `limits.rpc_rate` applies. */
    readonly rpc_max_burst?: number | undefined;
    /**
     * The maximum number of connections that one IP address may have open at the server port. 0
     * turns this limit off.
     */
    readonly rpc_max_conns_per_client?: number | undefined;
    /**
     * How many requests per second this agent may send to the servers. A negative number means no
     * limit. Session renewals are counted separately, at the same rate.
     */
    readonly rpc_rate?: number | undefined;
    /**
     * The maximum size of a value in the key-value store, in bytes. The agent that receives the
     * HTTP request enforces the limit and returns 413, so set it on client agents too.
     */
    readonly kv_max_value_size?: number | undefined;
    /**
     * The maximum body size of a request to `/v1/txn`, in bytes. If `limits.kv_max_value_size` is
     * larger, it applies instead.
     */
    readonly txn_max_req_len?: number | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly grpc_max_conns_per_client?: number | undefined;
    /**
     * A value that asks for the feature gets the warning "one limit for all request bodies is left
     * out; each route has its own, such as limits.kv_max_value_size".
     */
    readonly http_max_request_body_size?: number | undefined;
    /** The block `request_limits`. */
    readonly request_limits?: {
      /**
       * What a server does with requests beyond its request rate limits. `disabled` counts nothing,
       * `permissive` logs and counts them, and `enforcing` also rejects them. Client agents ignore
       * it.
       */
      readonly mode?: string | undefined;
      /**
       * How many reads per second this server accepts from all callers together. The burst size is
       * ten times this rate. A negative number means no limit.
       */
      readonly read_rate?: number | undefined;
      /**
       * How many writes per second this server accepts from all callers together. The burst size is
       * ten times this rate. A negative number means no limit.
       */
      readonly write_rate?: number | undefined;
    };
    /**
     * A value that asks for the feature gets the warning "has no effect; a request ends with its
     * client, or when its server is gone".
     */
    readonly rpc_client_timeout?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "has no effect; the built-in limit
     * applies".
     */
    readonly rpc_max_header_bytes?: number | undefined;
  };
  /**
   * The least severe level that is logged, which is `trace`, `debug`, `info`, `warn` or `err`, in
   * upper or lower case.
   */
  readonly log_level?: string | undefined;
  /**
   * Changes the format of the log to one JSON object per line. This includes the banner, errors
   * during the start, and what plugins print with `console.log`. Errors in the command line, or in
   * a configuration file that cannot be parsed, are printed as JSON only if you use the flag. The
   * error for an argument or variable that is not UTF-8 remains plain text.
   */
  readonly log_json?: boolean | undefined;
  /**
   * Also appends the log to this file. A path that ends with a slash means `consul.log` in that
   * directory. Rotation renames the file, for example to `consul-TIMESTAMP.log`.
   */
  readonly log_file?: string | undefined;
  /** The time after which the log file is rotated. The default is 24 hours. */
  readonly log_rotate_duration?: string | undefined;
  /** The size at which the log file is rotated. 0 means no limit. */
  readonly log_rotate_bytes?: number | undefined;
  /** How many rotated log files are kept. 0 keeps all, and a negative number none. */
  readonly log_rotate_max_files?: number | undefined;
  /** The maximum time that a blocking query may wait. */
  readonly max_query_time?: string | undefined;
  /**
   * A UUID that identifies this node permanently. By default the agent generates one, and stores it
   * in its data directory.
   */
  readonly node_id?: string | undefined;
  /**
   * Key-value metadata that the catalog stores with this node. Requests can select nodes by them
   * with `?node-meta=KEY:VALUE`.
   */
  readonly node_meta?: Readonly<Record<string, string>> | undefined;
  /** The name of this node, which must be unique in the cluster. The default is the host name. */
  readonly node_name?: string | undefined;
  /** The block `performance`. */
  readonly performance?: {
    /**
     * How long a leaving server continues to serve requests, so that client agents can move to
     * other servers.
     */
    readonly leave_drain_time?: string | undefined;
    /**
     * Sets fixed Raft timeouts, on a scale from 1 to 10. The heartbeat and election timeouts are
     * this many seconds, and the leader's lease is half as long. By default the timeouts correspond
     * to a multiplier of 5, but the heartbeat timeout adapts from 0.8 s to 5 s, and a leader steps
     * down after 5 s.
     */
    readonly raft_multiplier?: number | undefined;
    /**
     * How long a request waits for a leader or a server before it fails. Without a leader, a
     * request at a client agent takes about twice as long (14 s by default), because the agent
     * tries again after a server has waited.
     */
    readonly rpc_hold_timeout?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly enable_xds_load_balancing?: boolean | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly grpc_keepalive_interval?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly grpc_keepalive_timeout?: string | undefined;
  };
  /** A file to which the agent writes its process ID. */
  readonly pid_file?: string | undefined;
  /** The block `ports`. */
  readonly ports?: {
    /** The port of the DNS interface, for UDP and TCP. -1 turns it off. */
    readonly dns?: number | undefined;
    /** The port of the HTTP API and the web UI. -1 turns it off. */
    readonly http?: number | undefined;
    /** The port of the HTTP API and the web UI over TLS. -1 turns it off. */
    readonly https?: number | undefined;
    /** The port for gossip within the datacenter, for UDP and TCP. */
    readonly serf_lan?: number | undefined;
    /**
     * The port for gossip between the servers of all datacenters, for UDP and TCP. -1 turns it off.
     */
    readonly serf_wan?: number | undefined;
    /** The TCP port on which a server accepts RPC and Raft traffic. */
    readonly server?: number | undefined;
    /**
     * A value that asks for the feature gets the warning "the gRPC interface, which only Envoy
     * uses, is left out; nothing listens on the port. Use `consul connect proxy`".
     */
    readonly grpc?: number | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly proxy_min_port?: number | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly proxy_max_port?: number | undefined;
    /**
     * The lowest port that the agent assigns to a sidecar service without a port of its own. 0
     * turns the assignment off.
     */
    readonly sidecar_min_port?: number | undefined;
    /** The highest port that the agent assigns to a sidecar service. */
    readonly sidecar_max_port?: number | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly expose_min_port?: number | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly expose_max_port?: number | undefined;
    /**
     * A value that asks for the feature gets the warning "the gRPC interface, which only Envoy
     * uses, is left out; nothing listens on the port. Use `consul connect proxy`".
     */
    readonly grpc_tls?: number | undefined;
    /** The port of DNS over TLS, which uses the certificate of HTTPS. -1 turns it off. */
    readonly dns_tls?: number | undefined;
  };
  /**
   * The datacenter that is authoritative for ACL policies, global tokens, intentions and config
   * entries. The default is the agent's own.
   */
  readonly primary_datacenter?: string | undefined;
  /**
   * A value that asks for the feature gets the warning "gateways carry no traffic, because that
   * needs Envoy; the servers of all datacenters must reach each other".
   */
  readonly primary_gateways?: readonly (string | undefined)[] | undefined;
  /** Ignored, because it tunes a feature that the agent does not have. */
  readonly primary_gateways_interval?: string | undefined;
  /** The version of Consul's protocol that this agent advertises, 2 or 3. */
  readonly protocol?: number | undefined;
  /** A value that asks for the feature gets the warning "this agent always speaks version 3". */
  readonly raft_protocol?: number | undefined;
  /**
   * The IDs of committed log entries that a server does not apply. Set it only to recover from an
   * entry that stops the servers, and give all servers of the datacenter the same list.
   */
  readonly raft_skip_entries?: readonly (string | undefined)[] | undefined;
  /**
   * The number of new log entries after which a server takes a snapshot. 0 means 16,384. An idle
   * server takes one at a quarter of this number.
   */
  readonly raft_snapshot_threshold?: number | undefined;
  /**
   * The minimum time between two snapshots of a busy server. In a cluster, each server also delays
   * a snapshot at random by up to this time. 0 means 30 seconds.
   */
  readonly raft_snapshot_interval?: string | undefined;
  /**
   * The number of log entries that a server keeps after a snapshot, so that a slow follower can
   * catch up without one. 0 means 10,240.
   */
  readonly raft_trailing_logs?: number | undefined;
  /**
   * How long a failed member of the datacenter is remembered before it is removed. 0 means 72
   * hours.
   */
  readonly reconnect_timeout?: string | undefined;
  /** The same as `reconnect_timeout`, for the servers of other datacenters. */
  readonly reconnect_timeout_wan?: string | undefined;
  /**
   * Makes the agent join the members that it knew before it stopped, even if it had left the
   * cluster.
   */
  readonly rejoin_after_leave?: boolean | undefined;
  /**
   * The time between the attempts of `retry_join` that are logged and counted. The agent also
   * retries in between, without logging those attempts.
   */
  readonly retry_interval?: string | undefined;
  /** The time between the attempts of `retry_join_wan`. */
  readonly retry_interval_wan?: string | undefined;
  /**
   * Agents to join, retried until the join succeeds. An entry is `HOST`, `HOST:PORT`, or
   * `provider=NAME key=value …` for an auto-join provider; `consul discover` describes the
   * providers.
   */
  readonly retry_join?: readonly (string | undefined)[] | undefined;
  /**
   * How many times `retry_join` is retried before the agent gives up and exits. 0 means no limit.
   */
  readonly retry_max?: number | undefined;
  /** How many times `retry_join_wan` is retried before the agent exits. 0 means no limit. */
  readonly retry_max_wan?: number | undefined;
  /** Servers of other datacenters to join, in the same way as `retry_join`. */
  readonly retry_join_wan?: readonly (string | undefined)[] | undefined;
  /**
   * The networks, such as `10.0.0.0/8`, in which members of the datacenter must have their
   * addresses. An empty list allows any address.
   */
  readonly serf_lan_allowed_cidrs?: readonly (string | undefined)[] | undefined;
  /**
   * The networks in which the servers of all datacenters must have their addresses. An empty list
   * allows any address.
   */
  readonly serf_wan_allowed_cidrs?: readonly (string | undefined)[] | undefined;
  /**
   * The IP address on which the agent listens for gossip of its datacenter. The default is
   * `bind_addr`.
   */
  readonly serf_lan?: string | undefined;
  /**
   * The IP address on which a server listens for gossip between datacenters. The default is
   * `bind_addr`.
   */
  readonly serf_wan?: string | undefined;
  /** Makes this agent a server, which holds the replicated state and takes part in Raft. */
  readonly server?: boolean | undefined;
  /** Ignored, because it tunes a feature that the agent does not have. */
  readonly server_name?: string | undefined;
  /** One service to register, with the keys of a service. */
  readonly service?: ServiceDefinitionInput | undefined;
  /** Several services to register, each with the keys of a service. */
  readonly services?: readonly ServiceDefinitionInput[] | undefined;
  /** The shortest TTL that a session may have. 0 means 10 seconds. */
  readonly session_ttl_min?: string | undefined;
  /**
   * Makes the agent stop on SIGINT without leaving the cluster. The default is true for a server
   * and false for a client agent.
   */
  readonly skip_leave_on_interrupt?: boolean | undefined;
  /** An older name of `retry_join`. Its addresses are added to that list. */
  readonly start_join?: readonly (string | undefined)[] | undefined;
  /** An older name of `retry_join_wan`. Its addresses are added to that list. */
  readonly start_join_wan?: readonly (string | undefined)[] | undefined;
  /** The facility under which `enable_syslog` logs, such as `DAEMON` or `LOCAL0`. */
  readonly syslog_facility?: string | undefined;
  /** Applies if `tls.defaults.tls_cipher_suites` is not set. */
  readonly tls_cipher_suites?: string | undefined;
  /** Applies if `tls.defaults.tls_min_version` is not set. */
  readonly tls_min_version?: string | undefined;
  /** Ignored, because it tunes a feature that the agent does not have. */
  readonly tls_prefer_server_cipher_suites?: boolean | undefined;
  /** Additional addresses of this node, by tag. The agent sets `lan` and `wan` itself. */
  readonly tagged_addresses?: Readonly<Record<string, string>> | undefined;
  /** The block `telemetry`. */
  readonly telemetry?: {
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_api_app?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_api_token?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_api_url?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_broker_id?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_broker_select_tag?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_check_display_name?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_check_force_metric_activation?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_check_id?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_check_instance_id?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_check_search_tag?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_check_tags?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_submission_interval?: string | undefined;
    /**
     * A value that asks for the feature gets the warning "no metrics go to Circonus; point
     * telemetry.statsd_address at its agent".
     */
    readonly circonus_submission_url?: string | undefined;
    /**
     * Leaves the host name out of the names of gauges. It is true by default in an agent from
     * `createAgent`.
     */
    readonly disable_hostname?: boolean | undefined;
    /**
     * The `HOST:PORT` of a DogStatsD server, which gets the metrics with their labels as tags. On
     * Linux, `unix://PATH` names its socket instead. For that, the npm package on Node needs `npm
     * install koffi`.
     */
    readonly dogstatsd_addr?: string | undefined;
    /** Tags, such as `env:prod`, that DogStatsD gets with every metric. */
    readonly dogstatsd_tags?: readonly (string | undefined)[] | undefined;
    /** Keeps the metrics that no rule of `telemetry.prefix_filter` matches. */
    readonly filter_default?: boolean | undefined;
    /**
     * Rules that keep or drop metrics by name prefix, such as `+consul.raft` and `-consul.api`. The
     * longest matching prefix decides. The metric `rpc.server.call` is off unless a rule is exactly
     * `+consul.rpc.server.call`.
     */
    readonly prefix_filter?: readonly (string | undefined)[] | undefined;
    /** The first part of the name of every metric. */
    readonly metrics_prefix?: string | undefined;
    /**
     * How long `/v1/agent/metrics?format=prometheus` shows a metric after its last value. 0 turns
     * that format off.
     */
    readonly prometheus_retention_time?: string | undefined;
    /** The `HOST:PORT` of a statsd server, which gets the metrics over UDP. */
    readonly statsd_address?: string | undefined;
    /** The `HOST:PORT` of a statsite server, which gets the metrics over TCP. */
    readonly statsite_address?: string | undefined;
    /** The block `certificate`. */
    readonly certificate?: {
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly cache_duration?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly critical_threshold_days?: number | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly enabled?: boolean | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly exclude_auto_renewable?: boolean | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly info_threshold_days?: number | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly warning_threshold_days?: number | undefined;
    };
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly "disable_compat_1.9"?: boolean | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly disable_per_tenancy_usage_metrics?: boolean | undefined;
    /**
     * A value that asks for the feature gets the warning "there are no metrics about the machine;
     * read /v1/agent/host, or run an exporter".
     */
    readonly enable_host_metrics?: boolean | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly retry_failed_connection?: boolean | undefined;
  };
  /**
   * Makes DNS and HTTP responses about other datacenters return the WAN addresses of their nodes.
   */
  readonly translate_wan_addrs?: boolean | undefined;
  /** Another name of `ui_config.enabled`. */
  readonly ui?: boolean | undefined;
  /** Another name of `ui_config.content_path`. */
  readonly ui_content_path?: string | undefined;
  /** Another name of `ui_config.dir`. */
  readonly ui_dir?: string | undefined;
  /** The block `unix_sockets`. */
  readonly unix_sockets?: {
    /** The group of the Unix sockets that the agent creates. */
    readonly group?: string | undefined;
    /** The permissions of the Unix sockets that the agent creates, in octal, such as `"660"`. */
    readonly mode?: string | undefined;
    /** The user who owns the Unix sockets that the agent creates. */
    readonly user?: string | undefined;
  };
  /** Applies if `tls.defaults.verify_incoming` is not set. */
  readonly verify_incoming?: boolean | undefined;
  /** Makes `tls.https.verify_incoming` true by default. */
  readonly verify_incoming_https?: boolean | undefined;
  /** Makes `tls.internal_rpc.verify_incoming` true by default. */
  readonly verify_incoming_rpc?: boolean | undefined;
  /** Applies if `tls.defaults.verify_outgoing` is not set. */
  readonly verify_outgoing?: boolean | undefined;
  /** Applies if `tls.defaults.verify_server_hostname` is not set. */
  readonly verify_server_hostname?: boolean | undefined;
  /**
   * Watches that the agent runs. Each has a `type` and its parameters, as in `consul watch`, and
   * either a command in `args`, or `handler_type = "http"` with a URL in
   * `http_handler_config.path`.
   */
  readonly watches?: readonly object[] | undefined;
  /** Ignored, because it tunes a feature that the agent does not have. */
  readonly snapshot_agent?: object | undefined;
  /** Ignored, because it tunes a feature that the agent does not have. */
  readonly acl_disabled_ttl?: string | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly ae_interval?: string | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly check_deregister_interval_min?: string | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly check_reap_interval?: string | undefined;
  /** The block `consul`. */
  readonly consul?: {
    /** The block `coordinate`. */
    readonly coordinate?: {
      /** Ignored, because it is an internal setting of Consul. */
      readonly update_batch_size?: number | undefined;
      /** Ignored, because it is an internal setting of Consul. */
      readonly update_max_batches?: number | undefined;
      /** Ignored, because it is an internal setting of Consul. */
      readonly update_period?: string | undefined;
    };
    /** The block `raft`. */
    readonly raft?: {
      /** Ignored, because it is an internal setting of Consul. */
      readonly election_timeout?: string | undefined;
      /** Ignored, because it is an internal setting of Consul. */
      readonly heartbeat_timeout?: string | undefined;
      /** Ignored, because it is an internal setting of Consul. */
      readonly leader_lease_timeout?: string | undefined;
    };
    /** The block `server`. */
    readonly server?: {
      /** Ignored, because it is an internal setting of Consul. */
      readonly health_interval?: string | undefined;
    };
  };
  /** Ignored, because it is an internal setting of Consul. */
  readonly revision?: string | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly segment_limit?: number | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly segment_name_limit?: number | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly sync_coordinate_interval_min?: string | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly sync_coordinate_rate_target?: number | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly version?: string | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly version_prerelease?: string | undefined;
  /** The block `audit`. */
  readonly audit?: {
    /** Records each write and each denied request in the audit log. It needs at least one sink. */
    readonly enabled?: boolean | undefined;
    /** Whether a server also records the calls of other agents on its server port. */
    readonly rpc_enabled?: boolean | undefined;
    /** The block `sink`. */
    readonly sink?: {
      readonly [name: string]: {
        /** The name of the sink in warnings. The default is the label of its block. */
        readonly name?: string | undefined;
        /** Only `file`, which is the default. */
        readonly type?: string | undefined;
        /** Only `json`, which is the default. */
        readonly format?: string | undefined;
        /**
         * The file to write, or `/dev/stdout` or `/dev/stderr`. With rotation, each file has a
         * timestamp before its extension.
         */
        readonly path?: string | undefined;
        /**
         * Only `best-effort`, which is the default. Entries that cannot be written are dropped and
         * counted.
         */
        readonly delivery_guarantee?: string | undefined;
        /** The size at which a new file is started. 0 means no limit. */
        readonly rotate_bytes?: number | undefined;
        /** The age at which a new file is started. By default there is no limit. */
        readonly rotate_duration?: string | undefined;
        /** How many older files are kept in each of the two series. 0 keeps all. */
        readonly rotate_max_files?: number | undefined;
        /** The octal mode of new files. The default is `0600`. */
        readonly mode?: string | undefined;
      };
    };
  };
  /** Another name of `read_replica`. */
  readonly non_voting_server?: boolean | undefined;
  /** The agent does not start with a network segment, which is a feature of Consul Enterprise. */
  readonly segment?: string | undefined;
  /** The list of `segments` blocks. */
  readonly segments?: readonly {
    /** The agent does not start with a network segment, which is a feature of Consul Enterprise. */
    readonly advertise?: string | undefined;
    /** The agent does not start with a network segment, which is a feature of Consul Enterprise. */
    readonly bind?: string | undefined;
    /** The agent does not start with a network segment, which is a feature of Consul Enterprise. */
    readonly name?: string | undefined;
    /** The agent does not start with a network segment, which is a feature of Consul Enterprise. */
    readonly port?: number | undefined;
    /** The agent does not start with a network segment, which is a feature of Consul Enterprise. */
    readonly rpc_listener?: boolean | undefined;
  }[];
  /**
   * A value that asks for the feature gets the warning "has no effect; members reap this agent
   * after their own reconnect_timeout".
   */
  readonly advertise_reconnect_timeout?: string | undefined;
  /** Reloads the configuration when one of its files changes. */
  readonly auto_reload_config?: boolean | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly build_date?: string | undefined;
  /** The block `cloud`. */
  readonly cloud?: {
    /**
     * A value that asks for the feature gets the warning "HashiCorp's cloud platform is not
     * supported".
     */
    readonly resource_id?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly client_id?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly client_secret?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly hostname?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly auth_url?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly scada_address?: string | undefined;
  };
  /**
   * The policy for connections that match no intention, `allow` or `deny`. The default is
   * `acl.default_policy` if ACLs are on, and otherwise `allow`.
   */
  readonly default_intention_policy?: string | undefined;
  /**
   * Allows new keys with a `..` segment. Set it on all servers, and on the agents that receive such
   * writes.
   */
  readonly disable_kv_key_validation?: boolean | undefined;
  /** Ignored, because it tunes a feature that the agent does not have. */
  readonly enable_xds_load_balancing?: boolean | undefined;
  /** A value that asks for the feature gets the warning "Consul's experiments are left out". */
  readonly experiments?: readonly (string | undefined)[] | undefined;
  /** Ignored, because it tunes a feature that the agent does not have. */
  readonly federation_state_anti_entropy_sync_interval?: string | undefined;
  /** Ignored with a warning, because it belongs to Consul Enterprise. */
  readonly license_path?: string | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly license_poll_base_time?: string | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly license_poll_max_time?: string | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly license_update_base_time?: string | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly license_update_max_time?: string | undefined;
  /** The block `locality`. */
  readonly locality?: {
    /** The region of this node. The catalog stores and returns it; only Envoy routes by it. */
    readonly region?: string | undefined;
    /** The zone of this node within its region. */
    readonly zone?: string | undefined;
  };
  /**
   * A value that asks for the feature gets the warning "log levels per subsystem are not supported;
   * log_level applies to all".
   */
  readonly log_sublevels?: Readonly<Record<string, string>> | undefined;
  /** Ignored with a warning, because it belongs to Consul Enterprise. */
  readonly partition?: string | undefined;
  /** The block `peering`. */
  readonly peering?: {
    /**
     * A value that asks for the feature gets the warning "cluster peering is left out; join
     * datacenters with retry_join_wan".
     */
    readonly enabled?: boolean | undefined;
    /** Ignored, because it is an internal setting of Consul. */
    readonly test_allow_peer_registrations?: boolean | undefined;
  };
  /** A value that asks for the feature gets the warning "Consul's experiments are left out". */
  readonly feature_gates?: object | undefined;
  /**
   * A value that asks for the feature gets the warning "has no effect; servers always use
   * pre-vote".
   */
  readonly raft_prevote_disabled?: boolean | undefined;
  /** The block `raft_boltdb`. */
  readonly raft_boltdb?: {
    /**
     * A value that asks for the feature gets the warning "has no effect; this agent keeps its log
     * in a format of its own, with checksums".
     */
    readonly NoFreelistSync?: boolean | undefined;
  };
  /** The block `raft_logstore`. */
  readonly raft_logstore?: {
    /**
     * A value that asks for the feature gets the warning "has no effect; this agent keeps its log
     * in a format of its own, with checksums".
     */
    readonly backend?: string | undefined;
    /** The block `boltdb`. */
    readonly boltdb?: {
      /**
       * A value that asks for the feature gets the warning "has no effect; this agent keeps its log
       * in a format of its own, with checksums".
       */
      readonly no_freelist_sync?: boolean | undefined;
    };
    /**
     * A value that asks for the feature gets the warning "has no effect; this agent keeps its log
     * in a format of its own, with checksums".
     */
    readonly disable_log_cache?: boolean | undefined;
    /** The block `verification`. */
    readonly verification?: {
      /**
       * A value that asks for the feature gets the warning "has no effect; this agent keeps its log
       * in a format of its own, with checksums".
       */
      readonly enabled?: boolean | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly interval?: string | undefined;
    };
    /** The block `wal`. */
    readonly wal?: {
      /**
       * A value that asks for the feature gets the warning "has no effect; this agent keeps its log
       * in a format of its own, with checksums".
       */
      readonly segment_size_mb?: number | undefined;
    };
  };
  /** The block `reporting`. */
  readonly reporting?: {
    /** The block `license`. */
    readonly license?: {
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly enabled?: boolean | undefined;
    };
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly snapshot_retention_time?: string | undefined;
  };
  /** The block `rpc`. */
  readonly rpc?: {
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly enable_streaming?: boolean | undefined;
  };
  /**
   * A value that asks for the feature gets the warning "has no effect; a server starts however long
   * it was off".
   */
  readonly server_rejoin_age_max?: string | undefined;
  /** Ignored, because it tunes a feature that the agent does not have. */
  readonly token_dirs?: string | undefined;
  /** The block `ui_config`. */
  readonly ui_config?: {
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly metrics_provider?: string | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly metrics_provider_files?: readonly (string | undefined)[] | undefined;
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly metrics_provider_options_json?: string | undefined;
    /** The block `metrics_proxy`. */
    readonly metrics_proxy?: {
      /**
       * A value that asks for the feature gets the warning "charts of traffic need Envoy's metrics;
       * link to yours with ui_config.dashboard_url_templates".
       */
      readonly base_url?: string | undefined;
      /** The list of `add_headers` blocks. */
      readonly add_headers?: readonly {
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly name?: string | undefined;
        /** Ignored, because it tunes a feature that the agent does not have. */
        readonly value?: string | undefined;
      }[];
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly path_allowlist?: readonly (string | undefined)[] | undefined;
    };
    /**
     * Templates of links to your dashboards. The web UI shows the one named `service` on each
     * service, and fills in `{{Service.Name}}` and `{{Datacenter}}`.
     */
    readonly dashboard_url_templates?: Readonly<Record<string, string>> | undefined;
    /** The path at which the web UI is served. */
    readonly content_path?: string | undefined;
    /** A directory whose files are served instead of the built-in web UI. */
    readonly dir?: string | undefined;
    /** Serves the built-in web UI on the ports of HTTP and HTTPS. */
    readonly enabled?: boolean | undefined;
  };
  /**
   * Lets a client agent subscribe to the changes of services, and answer health queries and DNS
   * queries from materialized views. If false, the agent fetches complete lists.
   */
  readonly use_streaming_backend?: boolean | undefined;
  /** Ignored, because it is an internal setting of Consul. */
  readonly version_metadata?: string | undefined;
  /** The block `xds`. */
  readonly xds?: {
    /** Ignored, because it tunes a feature that the agent does not have. */
    readonly update_max_per_second?: number | undefined;
  };
  /** The block `tls`. */
  readonly tls?: {
    /** The block `defaults`. */
    readonly defaults?: {
      /**
       * A PEM file with the certificate authorities against which the certificates of others are
       * verified. Each key of `tls.defaults` applies to both the server port and HTTPS, unless
       * `tls.internal_rpc` or `tls.https` has its own value.
       */
      readonly ca_file?: string | undefined;
      /** A directory of such PEM files. It is used if there is no `tls.defaults.ca_file`. */
      readonly ca_path?: string | undefined;
      /** A PEM file with this agent's certificate. */
      readonly cert_file?: string | undefined;
      /** A PEM file with the private key of that certificate. */
      readonly key_file?: string | undefined;
      /**
       * The cipher suites of TLS 1.2, by their IANA names and separated by commas. Only
       * `TLS_ECDHE_…` suites are accepted. By default, the agent serves those with AES-GCM,
       * ChaCha20-Poly1305 or AES-CBC with SHA-1, and uses the runtime's list for outgoing
       * connections.
       */
      readonly tls_cipher_suites?: string | undefined;
      /**
       * A value that asks for the feature gets the warning "choosing the curves of TLS is left out,
       * so this agent would also accept others".
       */
      readonly tls_ecdh_curves?: string | undefined;
      /**
       * The oldest version of TLS that is accepted, `TLSv1_2` or `TLSv1_3`. The default is 1.2, and
       * older versions count as 1.2.
       */
      readonly tls_min_version?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly use_auto_cert?: boolean | undefined;
      /**
       * Requires callers to present a certificate that one of the authorities has signed. It is off
       * by default. A reload does not close open connections.
       */
      readonly verify_incoming?: boolean | undefined;
      /**
       * Uses TLS for all connections to servers, and verifies their certificates. It is off by
       * default.
       */
      readonly verify_outgoing?: boolean | undefined;
      /**
       * Requires servers to present a certificate for `server.DATACENTER.DOMAIN`, so that a client
       * agent cannot impersonate a server. It implies `tls.defaults.verify_outgoing`, and is off by
       * default.
       */
      readonly verify_server_hostname?: boolean | undefined;
    };
    /** The block `internal_rpc`. */
    readonly internal_rpc?: {
      /** Overrides `tls.defaults.ca_file` for traffic between agents. */
      readonly ca_file?: string | undefined;
      /** Overrides `tls.defaults.ca_path` for traffic between agents. */
      readonly ca_path?: string | undefined;
      /** Overrides `tls.defaults.cert_file` for traffic between agents. */
      readonly cert_file?: string | undefined;
      /** Overrides `tls.defaults.key_file` for traffic between agents. */
      readonly key_file?: string | undefined;
      /** Overrides `tls.defaults.tls_cipher_suites` for traffic between agents. */
      readonly tls_cipher_suites?: string | undefined;
      /**
       * A value that asks for the feature gets the warning "choosing the curves of TLS is left out,
       * so this agent would also accept others".
       */
      readonly tls_ecdh_curves?: string | undefined;
      /** Overrides `tls.defaults.tls_min_version` for traffic between agents. */
      readonly tls_min_version?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly use_auto_cert?: boolean | undefined;
      /** Overrides `tls.defaults.verify_incoming` for the server port. */
      readonly verify_incoming?: boolean | undefined;
      /** Overrides `tls.defaults.verify_outgoing`. */
      readonly verify_outgoing?: boolean | undefined;
      /** Overrides `tls.defaults.verify_server_hostname`. */
      readonly verify_server_hostname?: boolean | undefined;
    };
    /** The block `https`. */
    readonly https?: {
      /** Overrides `tls.defaults.ca_file` for HTTPS and DNS over TLS. */
      readonly ca_file?: string | undefined;
      /** Overrides `tls.defaults.ca_path` for HTTPS and DNS over TLS. */
      readonly ca_path?: string | undefined;
      /** Overrides `tls.defaults.cert_file` for HTTPS and DNS over TLS. */
      readonly cert_file?: string | undefined;
      /** Overrides `tls.defaults.key_file` for HTTPS and DNS over TLS. */
      readonly key_file?: string | undefined;
      /** Overrides `tls.defaults.tls_cipher_suites` for HTTPS and DNS over TLS. */
      readonly tls_cipher_suites?: string | undefined;
      /**
       * A value that asks for the feature gets the warning "choosing the curves of TLS is left out,
       * so this agent would also accept others".
       */
      readonly tls_ecdh_curves?: string | undefined;
      /** Overrides `tls.defaults.tls_min_version` for HTTPS and DNS over TLS. */
      readonly tls_min_version?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly use_auto_cert?: boolean | undefined;
      /** Overrides `tls.defaults.verify_incoming` for HTTPS and DNS over TLS. */
      readonly verify_incoming?: boolean | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly verify_outgoing?: boolean | undefined;
      /**
       * The agent does not start if this is true, because it would protect nothing. Use
       * `tls.internal_rpc.verify_server_hostname`.
       */
      readonly verify_server_hostname?: boolean | undefined;
    };
    /** The block `grpc`. */
    readonly grpc?: {
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly ca_file?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly ca_path?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly cert_file?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly key_file?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly tls_cipher_suites?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly tls_ecdh_curves?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly tls_min_version?: string | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly use_auto_cert?: boolean | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly verify_incoming?: boolean | undefined;
      /** Ignored, because it tunes a feature that the agent does not have. */
      readonly verify_outgoing?: boolean | undefined;
      /**
       * The agent does not start if this is true, because it would protect nothing. Use
       * `tls.internal_rpc.verify_server_hostname`.
       */
      readonly verify_server_hostname?: boolean | undefined;
    };
  };
  /**
   * The URL of the rendezvous server for `atlas_join`. The default is the environment variable
   * `ATLAS_ENDPOINT`.
   */
  readonly atlas_endpoint?: string | undefined;
  /** The name under which agents register for `atlas_join`, such as `me/infrastructure`. */
  readonly atlas_infrastructure?: string | undefined;
  /**
   * Registers the agent at a rendezvous server, and joins the agents that are registered there
   * under the same name.
   */
  readonly atlas_join?: boolean | undefined;
  /** The token for the rendezvous server. The default is the environment variable `ATLAS_TOKEN`. */
  readonly atlas_token?: string | undefined;
  /**
   * Rejects the repair requests that other agents forward, such as `consul maint -node` and `consul
   * checks run -node`.
   */
  readonly disable_remote_repair?: boolean | undefined;
  /**
   * A code from `consul invite`, which gives a new agent the addresses, keys and token of a
   * cluster. It is also read from `CONSUL_JOIN_CODE`.
   */
  readonly join_code?: string | undefined;
  /** The block `changes`. */
  readonly changes?: {
    /** The maximum memory for the retained changes, in bytes. */
    readonly max_bytes?: number | undefined;
    /**
     * The number of changes that the servers keep for `/v1/changes`. 0 keeps none. As with all keys
     * of this section, the leader's value applies to all servers.
     */
    readonly max_count?: number | undefined;
  };
  /** The block `kv_history`. */
  readonly kv_history?: {
    /** The maximum memory for the earlier versions of all keys, in bytes. */
    readonly max_bytes?: number | undefined;
    /**
     * The number of versions that are kept of a key whose history is switched on, including the
     * current one.
     */
    readonly max_versions?: number | undefined;
    /** The list of `prefixes` blocks. */
    readonly prefixes?: readonly {
      /**
       * The number of versions that are kept of each key with that prefix. Above 0, it also enables
       * their history.
       */
      readonly max_versions?: number | undefined;
      /**
       * A prefix of keys that has its own limit of versions. The longest matching prefix applies.
       */
      readonly prefix?: string | undefined;
    }[];
  };
  /**
   * Makes this agent a read-only server without gossip, which serves the snapshot that you load
   * with `consul snapshot restore`.
   */
  readonly snapshot_copy?: boolean | undefined;
  /**
   * The path of a snapshot to initialize a new cluster from. The servers serve no catalog data
   * until it is restored. A cluster that already has state ignores this key.
   */
  readonly restore?: string | undefined;
  /**
   * Lets `restore` skip the data that Proconsul does not support, instead of rejecting the
   * snapshot.
   */
  readonly restore_partial?: boolean | undefined;
  /**
   * The release of Consul that this agent claims to be. Other agents, Nomad and Terraform read it,
   * and expect the features of that release.
   */
  readonly reported_version?: string | undefined;
  /** Makes this server receive the Raft log and serve reads, without voting. */
  readonly read_replica?: boolean | undefined;
}

/**
 * A service, as in a configuration file. `agent.local` also accepts keys in camelCase, and
 * durations in milliseconds. In `config`, write keys in snake_case, and durations as strings such
 * as "10s".
 */
export interface ServiceDefinitionInput {
  /** The name under which the service is found, as in `NAME.service.consul`. It is required. */
  readonly name?: string | undefined;
  /**
   * Empty for an ordinary service, or `connect-proxy` for a proxy. The kinds `mesh-gateway`,
   * `ingress-gateway` and `terminating-gateway` are stored, but need Envoy.
   */
  readonly kind?: string | undefined;
  /** Identifies this instance among the services of its agent. The default is the name. */
  readonly id?: string | undefined;
  /** Labels by which DNS and HTTP can select instances, as in `TAG.NAME.service.consul`. */
  readonly tags?: readonly string[] | undefined;
  /** The IP address or host name of the instance. Without one, clients use the node's. */
  readonly address?: string | undefined;
  /** The block `tagged_addresses`. */
  readonly tagged_addresses?: {
    readonly [name: string]: {
      /** An additional address of the instance, under a tag such as `wan`. */
      readonly address?: string | undefined;
      /** The port that belongs to that address. */
      readonly port?: number | string | undefined;
    };
  };
  /** The same as `tagged_addresses`. */
  readonly taggedAddresses?: {
    readonly [name: string]: {
      /** An additional address of the instance, under a tag such as `wan`. */
      readonly address?: string | undefined;
      /** The port that belongs to that address. */
      readonly port?: number | string | undefined;
    };
  };
  /** Key-value metadata that the catalog stores with the instance. */
  readonly meta?: Readonly<Record<string, string>> | undefined;
  /** The port of the instance. */
  readonly port?: number | string | undefined;
  /** The list of `ports` blocks. */
  readonly ports?: readonly {
    /**
     * The name of one of several ports, which a service has instead of `service.port`. DNS answers
     * for `SERVICE.service.NAME.port.consul`.
     */
    readonly name?: string | undefined;
    /** The port number. */
    readonly port?: number | string | undefined;
    /** Marks the port that is shown to clients that know only one. */
    readonly default?: boolean | undefined;
  }[];
  /** The Unix socket of the instance, instead of an address and a port. */
  readonly socket_path?: string | undefined;
  /** The same as `socket_path`. */
  readonly socketPath?: string | undefined;
  /** The block `weights`. */
  readonly weights?: {
    /** The weight in SRV records while all checks pass. The default is 1. */
    readonly passing?: number | undefined;
    /** The weight in SRV records while a check warns. The default is 1. */
    readonly warning?: number | undefined;
  };
  /**
   * Lets others change the tags in the catalog. Otherwise the agent restores those of the
   * definition.
   */
  readonly enable_tag_override?: boolean | undefined;
  /** The same as `enable_tag_override`. */
  readonly enableTagOverride?: boolean | undefined;
  /** The block `locality`. */
  readonly locality?: {
    /** The region of the instance. Only Envoy routes by it. */
    readonly region?: string | undefined;
    /** The zone of the instance within its region. */
    readonly zone?: string | undefined;
  };
  /** The block `proxy`. */
  readonly proxy?: {
    /** The list of `envoy_extensions` blocks. */
    readonly envoy_extensions?: readonly {
      /**
       * Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly name?: string | undefined;
      /**
       * Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly required?: boolean | undefined;
      /**
       * Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly arguments?: object | undefined;
      /**
       * Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly consul_version?: string | undefined;
      /** The same as `consul_version`. */
      readonly consulVersion?: string | undefined;
      /**
       * Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly envoy_version?: string | undefined;
      /** The same as `envoy_version`. */
      readonly envoyVersion?: string | undefined;
    }[];
    /** The same as `envoy_extensions`. */
    readonly envoyExtensions?: readonly {
      /**
       * Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly name?: string | undefined;
      /**
       * Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly required?: boolean | undefined;
      /**
       * Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly arguments?: object | undefined;
      /**
       * Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly consul_version?: string | undefined;
      /** The same as `consul_version`. */
      readonly consulVersion?: string | undefined;
      /**
       * Describes an extension of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly envoy_version?: string | undefined;
      /** The same as `envoy_version`. */
      readonly envoyVersion?: string | undefined;
    }[];
    /** The name of the service for which this proxy accepts connections. */
    readonly destination_service_name?: string | undefined;
    /** The same as `destination_service_name`. */
    readonly destinationServiceName?: string | undefined;
    /** The ID of the instance on this agent to which the proxy belongs. */
    readonly destination_service_id?: string | undefined;
    /** The same as `destination_service_id`. */
    readonly destinationServiceId?: string | undefined;
    /** The address at which the proxy reaches that instance. The default is `127.0.0.1`. */
    readonly local_service_address?: string | undefined;
    /** The same as `local_service_address`. */
    readonly localServiceAddress?: string | undefined;
    /**
     * The port at which the proxy reaches that instance. For a sidecar, the default is the port of
     * its service.
     */
    readonly local_service_port?: number | undefined;
    /** The same as `local_service_port`. */
    readonly localServicePort?: number | undefined;
    /**
     * The Unix socket at which Envoy reaches its service. For a sidecar, the default is the
     * `socket_path` of its service. The built-in proxy refuses to start with it.
     */
    readonly local_service_socket_path?: string | undefined;
    /** The same as `local_service_socket_path`. */
    readonly localServiceSocketPath?: string | undefined;
    /**
     * With `transparent`, Envoy gets all traffic of its service. The value is stored, and the
     * built-in proxy refuses to start with it.
     */
    readonly mode?: string | undefined;
    /**
     * Settings that the proxy reads, such as `local_connect_timeout_ms` and `handshake_timeout_ms`
     * for `consul connect proxy`.
     */
    readonly config?: object | undefined;
    /** The list of `upstreams` blocks. */
    readonly upstreams?: readonly {
      /** Either `service`, the default, or `prepared_query`. */
      readonly destination_type?: string | undefined;
      /** The same as `destination_type`. */
      readonly destinationType?: string | undefined;
      /** A setting of Consul Enterprise. The value is stored, and the built-in proxy ignores it. */
      readonly destination_namespace?: string | undefined;
      /** The same as `destination_namespace`. */
      readonly destinationNamespace?: string | undefined;
      /** A setting of Consul Enterprise. The value is stored, and the built-in proxy ignores it. */
      readonly destination_partition?: string | undefined;
      /** The same as `destination_partition`. */
      readonly destinationPartition?: string | undefined;
      /**
       * The cluster peer of the destination. The value is stored, but there are no peerings, so the
       * built-in proxy refuses to start with it.
       */
      readonly destination_peer?: string | undefined;
      /** The same as `destination_peer`. */
      readonly destinationPeer?: string | undefined;
      /** The service or prepared query to which the proxy forwards local connections. */
      readonly destination_name?: string | undefined;
      /** The same as `destination_name`. */
      readonly destinationName?: string | undefined;
      /** The datacenter of the destination. The default is the agent's. */
      readonly datacenter?: string | undefined;
      /** The address on which the proxy listens for this upstream. The default is `127.0.0.1`. */
      readonly local_bind_address?: string | undefined;
      /** The same as `local_bind_address`. */
      readonly localBindAddress?: string | undefined;
      /** The port on which the proxy listens for this upstream. */
      readonly local_bind_port?: number | undefined;
      /** The same as `local_bind_port`. */
      readonly localBindPort?: number | undefined;
      /**
       * The Unix socket on which Envoy listens for this upstream, and its mode. The value is
       * stored, and the built-in proxy refuses to start with a socket.
       */
      readonly local_bind_socket_path?: string | undefined;
      /** The same as `local_bind_socket_path`. */
      readonly localBindSocketPath?: string | undefined;
      /**
       * The Unix socket on which Envoy listens for this upstream, and its mode. The value is
       * stored, and the built-in proxy refuses to start with a socket.
       */
      readonly local_bind_socket_mode?: string | undefined;
      /** The same as `local_bind_socket_mode`. */
      readonly localBindSocketMode?: string | undefined;
      /** Settings that the proxy reads for this upstream, such as `connect_timeout_ms`. */
      readonly config?: object | undefined;
      /** The block `mesh_gateway`. */
      readonly mesh_gateway?: {
        /**
         * How Envoy would use mesh gateways. The value is stored, and the built-in proxy ignores
         * it.
         */
        readonly mode?: string | undefined;
      };
      /** The same as `mesh_gateway`. */
      readonly meshGateway?: {
        /**
         * How Envoy would use mesh gateways. The value is stored, and the built-in proxy ignores
         * it.
         */
        readonly mode?: string | undefined;
      };
    }[];
    /** The block `mesh_gateway`. */
    readonly mesh_gateway?: {
      /**
       * How Envoy would use mesh gateways. The value is stored, and the built-in proxy ignores it.
       */
      readonly mode?: string | undefined;
    };
    /** The same as `mesh_gateway`. */
    readonly meshGateway?: {
      /**
       * How Envoy would use mesh gateways. The value is stored, and the built-in proxy ignores it.
       */
      readonly mode?: string | undefined;
    };
    /** The block `expose`. */
    readonly expose?: {
      /**
       * Asks Envoy to expose the paths of the service's checks. The value is stored, and checks go
       * straight to the service.
       */
      readonly checks?: boolean | undefined;
      /** The list of `paths` blocks. */
      readonly paths?: readonly {
        /**
         * Describes a path that Envoy would serve without mutual TLS. The value is stored, and the
         * built-in proxy ignores it.
         */
        readonly listener_port?: number | undefined;
        /** The same as `listener_port`. */
        readonly listenerPort?: number | undefined;
        /**
         * Describes a path that Envoy would serve without mutual TLS. The value is stored, and the
         * built-in proxy ignores it.
         */
        readonly path?: string | undefined;
        /**
         * Describes a path that Envoy would serve without mutual TLS. The value is stored, and the
         * built-in proxy ignores it.
         */
        readonly local_path_port?: number | undefined;
        /** The same as `local_path_port`. */
        readonly localPathPort?: number | undefined;
        /**
         * Describes a path that Envoy would serve without mutual TLS. The value is stored, and the
         * built-in proxy ignores it.
         */
        readonly protocol?: string | undefined;
      }[];
    };
    /** The block `transparent_proxy`. */
    readonly transparent_proxy?: {
      /**
       * A setting of a transparent Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly outbound_listener_port?: number | undefined;
      /** The same as `outbound_listener_port`. */
      readonly outboundListenerPort?: number | undefined;
      /**
       * A setting of a transparent Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly dialed_directly?: boolean | undefined;
      /** The same as `dialed_directly`. */
      readonly dialedDirectly?: boolean | undefined;
    };
    /** The same as `transparent_proxy`. */
    readonly transparentProxy?: {
      /**
       * A setting of a transparent Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly outbound_listener_port?: number | undefined;
      /** The same as `outbound_listener_port`. */
      readonly outboundListenerPort?: number | undefined;
      /**
       * A setting of a transparent Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly dialed_directly?: boolean | undefined;
      /** The same as `dialed_directly`. */
      readonly dialedDirectly?: boolean | undefined;
    };
    /** A setting of a transparent Envoy. The value is stored, and the built-in proxy ignores it. */
    readonly mutual_tls_mode?: string | undefined;
    /** The same as `mutual_tls_mode`. */
    readonly mutualTlsMode?: string | undefined;
    /** The block `access_logs`. */
    readonly access_logs?: {
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly enabled?: boolean | undefined;
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly disable_listener_logs?: boolean | undefined;
      /** The same as `disable_listener_logs`. */
      readonly disableListenerLogs?: boolean | undefined;
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly type?: string | undefined;
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly path?: string | undefined;
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly json_format?: string | undefined;
      /** The same as `json_format`. */
      readonly jsonFormat?: string | undefined;
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly text_format?: string | undefined;
      /** The same as `text_format`. */
      readonly textFormat?: string | undefined;
    };
    /** The same as `access_logs`. */
    readonly accessLogs?: {
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly enabled?: boolean | undefined;
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly disable_listener_logs?: boolean | undefined;
      /** The same as `disable_listener_logs`. */
      readonly disableListenerLogs?: boolean | undefined;
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly type?: string | undefined;
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly path?: string | undefined;
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly json_format?: string | undefined;
      /** The same as `json_format`. */
      readonly jsonFormat?: string | undefined;
      /**
       * Describes the access log of Envoy. The value is stored, and the built-in proxy ignores it.
       */
      readonly text_format?: string | undefined;
      /** The same as `text_format`. */
      readonly textFormat?: string | undefined;
    };
  };
  /** The block `connect`. */
  readonly connect?: {
    /** Declares that the service accepts Connect's mutual TLS itself, without a proxy. */
    readonly native?: boolean | undefined;
    /**
     * Also registers a proxy for this service. The block is a service definition that may be empty,
     * because its name, port, destination and checks have defaults.
     */
    readonly sidecar_service?: ServiceDefinitionInput | undefined;
    /** The same as `sidecar_service`. */
    readonly sidecarService?: ServiceDefinitionInput | undefined;
  };
  /** The ACL token with which the agent registers the service in the catalog. */
  readonly token?: string | undefined;
  /** One health check of the instance, with the keys of a check. */
  readonly check?: CheckDefinitionInput | undefined;
  /** Several health checks of the instance. */
  readonly checks?: readonly CheckDefinitionInput[] | undefined;
}

/**
 * A health check, as in a configuration file. `agent.local` also accepts keys in camelCase, and
 * durations in milliseconds. In `config`, write keys in snake_case, and durations as strings such
 * as "10s".
 */
export interface CheckDefinitionInput {
  /**
   * Identifies the check on its agent. The default is the name, or `service:ID` within a service
   * definition, followed by `:1`, `:2` and so on if the service has several checks.
   */
  readonly id?: string | undefined;
  /** A human-readable name. A check that is not part of a service definition needs one. */
  readonly name?: string | undefined;
  /** A human-readable note, which the agent only stores. */
  readonly notes?: string | undefined;
  /**
   * The instance to which the check belongs. Without one, the check is about the node, and its
   * failure affects all services there.
   */
  readonly service_id?: string | undefined;
  /** The same as `service_id`. */
  readonly serviceId?: string | undefined;
  /** The ACL token with which the agent registers the check in the catalog. */
  readonly token?: string | undefined;
  /**
   * The status before the first result, which is `passing`, `warning` or, by default, `critical`.
   */
  readonly status?: string | undefined;
  /**
   * A command and its arguments. The exit code 0 passes, 1 is a warning, and any other is critical.
   * It needs `enable_local_script_checks` or `enable_script_checks`.
   */
  readonly args?: readonly string[] | undefined;
  /** A URL to request. A status of 2xx passes, 429 is a warning, and anything else is critical. */
  readonly http?: string | undefined;
  /** The headers of an HTTP check, each with a list of values. */
  readonly header?: Readonly<Record<string, readonly string[]>> | undefined;
  /** The method of an HTTP check. The default is GET. */
  readonly method?: string | undefined;
  /** The body of the request of an HTTP check. */
  readonly body?: string | undefined;
  /** A `HOST:PORT` to connect to. The check passes if the connection is accepted. */
  readonly tcp?: string | undefined;
  /** A `HOST:PORT` or `HOST:PORT/SERVICE` to query with gRPC's health checking protocol. */
  readonly grpc?: string | undefined;
  /**
   * A `HOST:PORT` to send a datagram to. The check passes whether or not a response arrives, and is
   * critical if the datagram is refused.
   */
  readonly udp?: string | undefined;
  /** A `HOST:PORT` that must answer a PING frame of HTTP/2. */
  readonly h2ping?: string | undefined;
  /** A service of systemd, launchd or Windows that must be running. */
  readonly os_service?: string | undefined;
  /** The same as `os_service`. */
  readonly osService?: string | undefined;
  /** Makes a gRPC check use TLS. */
  readonly grpc_use_tls?: boolean | undefined;
  /** The same as `grpc_use_tls`. */
  readonly grpcUseTls?: boolean | undefined;
  /** Makes a TCP check also complete a TLS handshake. */
  readonly tcp_use_tls?: boolean | undefined;
  /** The same as `tcp_use_tls`. */
  readonly tcpUseTls?: boolean | undefined;
  /** Makes an `h2ping` check use TLS. The default is true. */
  readonly h2ping_use_tls?: boolean | undefined;
  /** The same as `h2ping_use_tls`. */
  readonly h2pingUseTls?: boolean | undefined;
  /** Runs `check.args` in this Docker container. */
  readonly docker_container_id?: string | undefined;
  /** The same as `docker_container_id`. */
  readonly dockerContainerId?: string | undefined;
  /** Is accepted for Docker checks, and has no effect, because `check.args` names the program. */
  readonly shell?: string | undefined;
  /**
   * The node of `check.alias_service`, if that service is on another node. On its own, this key
   * defines a check that mirrors the health of that node.
   */
  readonly alias_node?: string | undefined;
  /** The same as `alias_node`. */
  readonly aliasNode?: string | undefined;
  /** Defines a check that mirrors the health of the instance with this ID. */
  readonly alias_service?: string | undefined;
  /** The same as `alias_service`. */
  readonly aliasService?: string | undefined;
  /**
   * Defines a check that the application updates itself, for example with
   * `/v1/agent/check/pass/ID`. It becomes critical after this long without an update.
   */
  readonly ttl?: number | string | undefined;
  /**
   * The time between two runs, at least one second. Every kind but TTL and alias checks needs it.
   */
  readonly interval?: number | string | undefined;
  /** How long one run may take. The default is 30 seconds for a command, and otherwise 10. */
  readonly timeout?: number | string | undefined;
  /**
   * The name that the target's certificate must have. The default is the host that the check
   * connects to.
   */
  readonly tls_server_name?: string | undefined;
  /** The same as `tls_server_name`. */
  readonly tlsServerName?: string | undefined;
  /** Accepts any certificate of the target. */
  readonly tls_skip_verify?: boolean | undefined;
  /** The same as `tls_skip_verify`. */
  readonly tlsSkipVerify?: boolean | undefined;
  /** Makes an HTTP check treat a redirect as the final response, instead of following it. */
  readonly disable_redirects?: boolean | undefined;
  /** The same as `disable_redirects`. */
  readonly disableRedirects?: boolean | undefined;
  /**
   * The number of successes in a row after which the check passes. By default one is enough. The
   * first result of a new check counts immediately.
   */
  readonly success_before_passing?: number | undefined;
  /** The same as `success_before_passing`. */
  readonly successBeforePassing?: number | undefined;
  /**
   * The number of failures in a row after which the check warns. It may not exceed
   * `check.failures_before_critical`. The first result of a new check counts immediately.
   */
  readonly failures_before_warning?: number | undefined;
  /** The same as `failures_before_warning`. */
  readonly failuresBeforeWarning?: number | undefined;
  /**
   * The number of failures in a row after which the check is critical. By default one is enough.
   * The first result of a new check counts immediately.
   */
  readonly failures_before_critical?: number | undefined;
  /** The same as `failures_before_critical`. */
  readonly failuresBeforeCritical?: number | undefined;
  /**
   * Removes the service when this check has been critical for this long. The minimum is one minute.
   */
  readonly deregister_critical_service_after?: number | string | undefined;
  /** The same as `deregister_critical_service_after`. */
  readonly deregisterCriticalServiceAfter?: number | string | undefined;
  /** The number of bytes of output that are kept, if it is lower than `check_output_max_size`. */
  readonly output_max_size?: number | undefined;
  /** The same as `output_max_size`. */
  readonly outputMaxSize?: number | undefined;
  /**
   * A check type that a plugin provides, such as `redis`. It needs `interval`, and cannot be
   * combined with another kind of check.
   */
  readonly type?: string | undefined;
  /**
   * The settings of that type, which its plugin validates. They stay on this agent, and no API
   * returns them. They may have 65,536 characters as JSON, and 32 levels of nesting.
   */
  readonly settings?: object | undefined;
}
