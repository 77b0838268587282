# The meaning of each metric that the code creates, under its heading in docs/reference/metrics.md.
# The format is that of keys.yaml. A part of a name that varies is written as the name of its
# variable in the code, in angle brackets.

The agent:
  version: Always 1. The labels give the reported release of Consul and the version of Proconsul.
  runtime.alloc_bytes: The bytes in use on the JavaScript heap.
  runtime.sys_bytes: The resident memory of the process, in bytes.
  checks.waiting: The health checks that are due, and wait for their turn to start.
  registrations.cannot_write: 1 while the agent cannot write an applied change of its services or
    checks to disk, and otherwise 0. A restart may undo such a change.
  audit.dropped: Entries that [the audit log](../guides/audit-log.md#when-entries-are-dropped) or a
    plugin's audit sink has dropped.
  agent.warnings: The number of the agent's current warnings that have this `code` and `severity`. The series
    exists only while there is such a warning. The troubleshooting guide explains each code.
  cache.hit: Reads that the agent's cache served from an existing entry.
  cache.miss: Reads for which the agent's cache had to fetch the result.
  cache.entries_count, consul.cache.entries_count: The entries in the agent's cache. A server has none for its own
    datacenter, because it reads its state directly.
  cache.fetch_success, consul.cache.fetch_success: Responses that the cache has fetched. `result_not_modified` is `true`
    if a blocking query ended without a change.
  cache.fetch_error, consul.cache.fetch_error: Fetches of the cache that have failed.
  acl.ResolveToken: The time to find the permissions of a token. A read resolves its token again before it responds, so
    the count is higher than that of the requests.
  acl.token.cache_hit: Tokens that were resolved from the cache. Client agents have this cache, and so do the servers of a
    secondary datacenter without token replication.
  acl.token.cache_miss: Tokens that were not in that cache, or whose TTL had expired.
  agent.tls.<name>.expiry: The seconds until a certificate expires. `agent.tls.cert.expiry` covers
    the agent's own certificate, and `agent.tls.ca.expiry` the CA certificate that expires first. If
    HTTPS uses separate files, `agent.tls.https_cert.expiry` and `agent.tls.https_ca.expiry` cover
    those files.
  client.rpc: Requests that this agent has sent to the servers.
  client.rpc.exceeded: Requests that were rejected because of `limits.rpc_rate`.
  client.rpc.failed: Calls of a client agent that got no response from the server in the label.
    Calls for which the agent knew no server are counted without the label.

HTTP:
  api.http: The time to respond to a request, including the wait of a blocking query. `path` is the
    route with `_` for each slash, and without the part that varies, such as `v1_kv_`.
  client.api.<call>: Requests to the catalog's routes. The calls are `catalog_register`,
    `catalog_deregister`, `catalog_datacenters`, `catalog_nodes`, `catalog_services`,
    `catalog_service_nodes`, `catalog_connect_service_nodes` and `catalog_node_services`.
  client.api.success.<outcome>: Requests to the catalog's routes that got a status below 400, by call.
    `catalog_connect_service_nodes` is counted as `catalog_service_nodes`.
  client.rpc.error.<outcome>: Requests to the catalog's routes that got a status of 500 or above, by
    call, except for `catalog_nodes`.

DNS:
  dns.domain_query: The time to answer a DNS query for the agent's domain.
  dns.ptr_query: The time to answer a reverse lookup.
  dns.query: The time to answer a query of either kind. `type` is its record type, such as `A` or `SRV`. Rare types are
    counted as `OTHER`.
  dns.stale_queries: Lookups whose server had had no contact with the leader for more than 5 seconds.
  dns.stale_answers: Responses that a client agent served from its last known state, because no
    server responded.
  dns.queries_dropped: Queries that were dropped because too many others were waiting.
  dns.connections_refused: TCP connections that were closed because too many were open.
  dns.zone_lookups_refused: Queries that got SERVFAIL because a plugin's zone had too many lookups in
    progress.
  dns.recursions_refused: Queries that were not forwarded to a recursor because too many others were
    in progress.

Servers:
  server.isLeader: 1 on the leader, and 0 on other servers.
  autopilot.healthy: 1 if all servers are healthy, and otherwise 0. The leader reports it.
  autopilot.failure_tolerance: The number of voters that can fail without the loss of the quorum. The
    leader reports it.
  members.servers: The servers among the gossip members of the datacenter, whatever their status.
  members.clients: The client agents among the gossip members of the datacenter, whatever their status.
  memory.used_bytes: The memory that counts against `memory.limit_bytes`.
  memory.limit_bytes: The server's budget for its heap or for all its memory, whichever is closer to
    being used up.
  memory.refused_writes: Writes that were rejected because the state has reached its memory limit.
  disk.total_bytes: The size of the file system of a server's data directory.
  disk.free_bytes: The space on that file system that the server may still use.
  disk.needed_bytes: The free space that the server needs for its log and snapshots. If a majority has
    less, the leader refuses writes that add data.
  disk.refused_writes: Writes and restores that the leader refused for lack of disk space.
  state.nodes: The nodes in the catalog.
  state.services: The number of distinct service names in the catalog.
  state.service_instances: The service instances in the catalog.
  health.services: The number of services with each [status](../guides/monitoring.md#the-health-of-services).
    Only the leader reports it.
  health.service_status: 1 for the status that a service has. The leader reports a
    [limited number](../guides/monitoring.md#the-health-of-services) of services, and a token sees those that it may read.
  health.service_instances: The instances of each of these services, by status. A count of 0 has no series.
  state.kv_entries: The keys in the key-value store.
  state.changes: The changes that are kept for `/v1/changes`.
  state.changes_bytes: The size of those changes.
  state.kv_history_bytes: The size of the earlier versions of keys.
  leader.barrier: The time that a new leader takes to commit its first entry and apply all earlier ones.
  leader.reconcile: The time that the leader takes to compare all gossip members with the catalog.
  leader.reconcileMember: The time that the leader takes to bring the catalog up to date with one member.
  leader.reapTombstones: The time that the leader takes to remove the tombstones of deleted keys.
  session_ttl.active: The sessions whose TTL this server tracks. Only the leader tracks TTLs.
  session_ttl.invalidate: The time to destroy a session whose TTL has expired.

Requests to servers:
  rpc.accept_conn: Connections that the server port has accepted.
  rpc.raft_handoff: Accepted connections that carry Raft traffic.
  rpc.request: RPC requests that the server has received.
  rpc.request_error: RPC requests that returned an error.
  rpc.rate_limit.exceeded: Requests beyond `limits.request_limits`, with the labels `limit_type`, `op`
    and `mode`. In permissive mode they were still served.
  rpc.rate_limit.log_dropped: Requests over the rate limit that were not logged, because another
    such request had just been logged.
  rpc.server.call: The time of a call to this server, by RPC method. Requests to the server's own HTTP API and DNS count
    under the method that a client agent would call. **It is off unless `telemetry.prefix_filter` has
    `+consul.rpc.server.call`.** Only reads have the labels `allow_stale` and `blocking`. A datacenter that the server does
    not know is counted as `unknown`. Unlike in Consul, the leader's own writes are left out, so `rpc_type` is always `net/rpc`.
  grpc.server.connection.count: The gRPC connections that Consul's agents have opened to the server port. `server_type` is
    always `internal`.
  grpc.server.connections: The open gRPC connections to the server port.
  grpc.server.stream.count: The subscriptions that were started over gRPC.
  grpc.server.streams: The open gRPC subscriptions.
  grpc.server.request.count: Other gRPC calls.
  rpc.query: Reads of the server's state.
  rpc.queries_blocking: The blocking queries that are waiting for a change.
  rpc.consistentRead: The time that a consistent read waits for the confirmation of the leadership.
  kvs.apply: The time from the arrival of a write of a key to its result.
  txn.apply: The time from the arrival of a transaction that writes to its result.
  txn.read: The time to execute a read-only transaction.
  catalog.register: The time from the arrival of a registration to its result.
  catalog.deregister: The time from the arrival of a deregistration to its result.
  session.apply: The time to create or destroy a session.
  acl.apply: The time to commit a change of any ACL record. Consul no longer reports it, but its dashboard shows it.
  acl.token.upsert, acl.policy.upsert, acl.role.upsert, acl.authmethod.upsert, acl.bindingrule.upsert: The time to commit a
    new or changed ACL record of this kind.
  acl.token.delete, acl.policy.delete, acl.role.delete, acl.authmethod.delete, acl.bindingrule.delete: The time to commit
    the deletion of an ACL record of this kind.
  session.renew: The time to renew a session.
  catalog.service.query: Reads of the instances of a service in the catalog.
  catalog.service.query-tags: Reads of the instances of a service that select by tags.
  catalog.service.not-found: Reads of the instances of a service that found none.
  catalog.connect.query: Reads of the Connect endpoints of a service in the catalog.
  catalog.connect.query-tags: Reads of the Connect endpoints of a service that select by tags.
  catalog.connect.not-found: Reads of the Connect endpoints of a service that found none.
  health.service.query: Reads of the instances of a service with their health.
  health.service.query-tags: Reads of instances with their health that select by tags.
  health.service.not-found: Reads of instances with their health that found none.
  health.connect.query: Reads of the Connect endpoints of a service with their health.
  health.connect.query-tags: Reads of Connect endpoints with their health that select by tags.
  health.connect.not-found: Reads of Connect endpoints with their health that found none.
  prepared-query.execute: The time to execute a prepared query, including its failover.
  prepared-query.execute_remote: The time to execute a prepared query for another datacenter that fails
    over to this one.

The service mesh:
  mesh.active-root-ca.expiry: The seconds until the root certificate of the mesh expires. The leader reports it, once the
    certificate authority is in use.
  mesh.active-signing-ca.expiry: The seconds until the certificate that signs service certificates
    expires. It is the root in the primary datacenter, and an intermediate certificate in the
    others.
  leaf-certs.entries_count: The certificates of services that this agent holds.
  cache.connect-ca-root.hit, consul.cache.connect-ca-root.hit: Reads of the mesh's roots that the
    agent's cache served immediately.
  cache.connect-ca-root.miss_new, consul.cache.connect-ca-root.miss_new: Reads for which the cache had to fetch the roots.
  cache.connect-ca-root.miss_block, consul.cache.connect-ca-root.miss_block: Blocking queries that waited for a change of the
    roots.
  cache.connect-ca-root.fetch_success, consul.cache.connect-ca-root.fetch_success: The fetches in
    `cache.fetch_success` that returned the roots.

Raft:
  raft.peers: The servers in the Raft configuration, including this one. The leader reports it.
  raft.apply: Entries that were proposed to the log.
  raft.commitTime: The time from the proposal of an entry to its result.
  raft.commitNumLogs: The entries in the last batch that the leader applied.
  raft.last_index: The index of the last entry in this server's log.
  raft.applied_index: The index of the last entry that this server has applied.
  raft.cannot_write: 1 while this server cannot write its log or a snapshot that it needs, or a write hangs, and 0 otherwise.
  raft.heartbeat_timeout: How long the followers now wait for a silent leader, in milliseconds.
    Without `raft_multiplier`, it is 800 in a stable cluster, and grows to at most 5000 after the
    leader has paused.
  raft.barrier: The attempts of a new leader to commit its first entry.
  raft.verify_leader: Requests to confirm that the leader still leads.
  raft.leader.lastContact: The time since the leader last heard from a voter, measured for each of them
    once a second.
  raft.leader.dispatchLog: The time that the leader takes to write a batch of entries to its disk.
  raft.leader.dispatchNumLogs: The entries in the last such batch.
  raft.state.follower: How many times this server has become a follower.
  raft.state.candidate: How many times this server has become a candidate. Pre-votes do not count.
  raft.state.leader: How many times this server has become the leader.
  raft.candidate.preElectSelf: The time that this server spent in a pre-vote.
  raft.candidate.electSelf: The time that this server spent in an election, after the pre-vote.
  raft.transition.heartbeat_timeout: How many times this server has begun an election or a pre-vote.
  raft.transition.leader_lease_timeout: How many times this server has stopped leading without
    knowing a new leader.
  raft.replication.appendEntries.rpc, raft.replication.appendEntries.rpc.<id>: The time until the follower with this node
    ID responds to an append.
  raft.replication.appendEntries.logs, raft.replication.appendEntries.logs.<id>: Entries that were
    sent to the follower with this node ID.
  raft.replication.heartbeat, raft.replication.heartbeat.<id>: The time until the follower with this
    node ID responds to a heartbeat.
  raft.rpc.appendEntries: The time that a follower takes to handle an append, without the disk.
  raft.rpc.appendEntries.storeLogs: The time that a follower takes to write a batch of entries to its disk.
  raft.rpc.appendEntries.processLogs: The time that a follower takes to apply a batch of entries.
  raft.rpc.processHeartbeat: The time to handle a heartbeat.
  raft.rpc.requestVote: The time to handle a request for a vote or a pre-vote.
  raft.rpc.installSnapshot, raft.fsm.restore: The time to install a snapshot from the leader.
  raft.wal.log_appends: The batches of entries that this server has written to its log.
  raft.wal.log_entries_written: The entries in those batches.
  raft.wal.log_entry_bytes_written: The bytes of the commands in those entries, without the framing of the log.
  raft.wal.stable_sets: How many times this server has saved its term and vote.
  raft.compactLogs: The time to remove the entries from the log that a snapshot covers.
  raft.snapshot.takeSnapshot: The time to capture the state and save it as a snapshot.
  raft.fsm.snapshot: The time to capture the state for a snapshot.
  raft.snapshot.persist, fsm.persist: The time to save the captured state.

Scheduled snapshots:
  snapshot_schedule.age_seconds: The age of the last good snapshot that this server knows, in seconds. It
    is absent before the first one.
  snapshot_schedule.interval_seconds: The configured time between snapshots, in seconds.
  snapshot_schedule.failing: 1 at a leader whose last attempt has failed, and otherwise 0.
  snapshot_schedule.failures: Attempts of the leader to save, verify or prune that have failed.

The sync of Kubernetes Services:
  kubernetes_sync.healthy: 1 while the leader watches the API server, owns the sync's node, and has halted no
    namespace, otherwise 0.
  kubernetes_sync.failing_services: The Services with a wrong annotation, a name that they may not use, or a
    refused write, and those that ask for the sync but have nothing to sync. The leader's log names them.

The state machine:
  raft.fsm.apply: The time to apply one entry, as the mean of its batch.
  raft.thread.fsm.saturation: The share of the time that this server spends on applying entries, from 0 to 1. It is
    measured over at least a second.
  fsm.kvs: The time to apply a write of a key. `op` is `set`, `cas`, `lock`, `unlock`, `delete`,
    `delete-cas` or `delete-tree`.
  fsm.txn: The time to apply a transaction.
  fsm.register: The time to apply a registration.
  fsm.deregister: The time to apply a deregistration.
  fsm.session: The time to apply a change of a session. `op` is `create` or `destroy`.
  fsm.coordinate.batch-update: The time to apply a batch of network coordinates.
  fsm.autopilot: The time to apply a change of autopilot's configuration.
  fsm.acl.token: The time to apply a change of a token. `op` is `upsert`, `delete` or `bootstrap`.
  fsm.acl.policy, fsm.acl.role, fsm.acl.authmethod, fsm.acl.bindingrule: The time to apply a change of an ACL record of this
    kind. `op` is `upsert` or `delete`.
  fsm.ca, consul.fsm.ca: The time to apply a change of the mesh's certificate authority. `op` is `set-roots-config`.
  fsm.intention, consul.fsm.intention: The time to apply a change of an intention. `op` is `create`, `update`, `upsert` or
    `delete`.
  fsm.tombstone: The time to apply the removal of tombstones. `op` is `reap`.

Gossip:
  serf.member.join: Members that have joined. In this section, the label `network` is `lan`, or `wan` for a server's second pool.
  serf.member.left: Members that have left.
  serf.member.failed: Members that were declared failed.
  serf.member.flap: Members that came back soon after they had failed.
  serf.member.update: Members whose tags have changed.
  serf.member.reap: Members that were removed from the list after they had failed or left.
  serf.events: User events that this agent has received.
  serf.events.<name>: User events that this agent has received, by event name.
  serf.queries: Gossip queries that this agent has received, such as those of `consul keyring`.
  serf.queue.Event: The number of user events that wait to be gossiped.
  serf.queue.Intent: The number of messages about joining and leaving that wait to be gossiped.
  serf.queue.Query: The number of queries that wait to be gossiped.
  serf.msgs.received: The size of a received Serf message, in bytes.
  serf.msgs.sent: The size of a sent Serf message, in bytes.
  serf.coordinate.adjustment-ms: How far an update has moved this agent's network coordinate.
  serf.coordinate.rejected: Updates of the coordinate that were dropped as implausible.
  serf.snapshot.appendLine: The time to append to the file of known members.
  serf.snapshot.compact: The time to rewrite the file of known members.
  memberlist.node.instances: The members in each `node_state`, which is `alive`, `suspect`, `dead` or `left`.
  memberlist.queue.broadcasts: The number of messages about members that wait to be gossiped.
  memberlist.size.local: The size of the last list of members that this agent sent, in bytes on the wire.
  memberlist.health.score: This agent's estimate of how slowly it is processing gossip (the
    Lifeguard health score). 0 is healthy, and each point lengthens the timeouts of its probes. It
    is not reported while it stays at 0.
  memberlist.degraded.probe: Probes that got more time because of `memberlist.health.score`.
  memberlist.degraded.timeout: Members that were declared failed with fewer confirmations than expected.
  memberlist.probeNode: The time that a probe of a member takes.
  memberlist.gossip: The time that a round of gossip takes.
  memberlist.pushPullNode: The time to exchange the whole list of members with another agent.
  memberlist.msg.alive: Gossip messages stating that a member is alive.
  memberlist.msg.suspect: Gossip messages stating that a member is suspected.
  memberlist.msg.dead: Gossip messages stating that a member has failed or left.
  memberlist.udp.sent: Bytes of gossip that were sent over UDP.
  memberlist.udp.received: Bytes of gossip that were received over UDP.
  memberlist.tcp.sent: Bytes of gossip that were sent over TCP.
  memberlist.tcp.accept: TCP connections that the gossip port has accepted.
  memberlist.tcp.connect: TCP connections that were opened to the gossip ports of others.
