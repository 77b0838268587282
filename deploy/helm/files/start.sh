# Starts the agent of a Pod.
set -eu
umask 077

# Secrets go into a file in memory, because all users of a node can read a command line.
secret() { tr -d '[:space:]' <"/consul/secrets/$1"; }
setting() { [ ! -e "/consul/secrets/$2" ] || echo "$1 = \"$(secret "$2")\""; } # KEY SECRET
# An empty key would switch encryption off, and an empty management token would let any Pod
# bootstrap the ACLs.
for name in gossip initial_management agent; do
  if [ -e "/consul/secrets/$name" ] && [ -z "$(secret $name)" ]; then
    echo "The file /consul/secrets/$name is empty. Put a value into the Secret that it comes from." >&2 && exit 1
  fi
done
cat >/consul/run/pod.hcl <<END
$(setting encrypt gossip)
node_name = "$(echo "${AGENT_NAME:-$POD_NAME}" | tr . -)"
node_meta { k8s-node = "$NODE_NAME" }
bind_addr = "$POD_IP"
addresses {
  http  = "127.0.0.1"
  https = "127.0.0.1 $POD_IP"
  dns   = "127.0.0.1 $POD_IP"
}
acl {
  tokens {
    $(for token in initial_management agent dns; do setting $token $token; done)
  }
}
END

# A server that joins a running cluster needs no snapshot, which may be gone by then.
if [ -n "${RESTORE_FILE:-}" ] &&
  ! consul probe -http-addr="$SERVERS_URL" -ca-file=/consul/secrets/ca.crt -tls-server-name="$SERVER_NAME" >/dev/null 2>&1; then
  # The agent reports a missing or damaged file, unless it has state already.
  if [ -e /consul/secrets/restore-url ]; then
    printf 'url = "%s"\n' "$(secret restore-url)" |
      curl --config - --globoff --fail --silent --show-error --location --connect-timeout 10 --speed-time 30 --output "$RESTORE_FILE" || true
  fi
  set -- "-restore=$RESTORE_FILE"
fi

# Only the first Pod may start a cluster alone. The others read this number after `kubectl scale`,
# or while the kubelet still has the ConfigMap from before an upgrade.
if [ "${POD_NAME##*-}" != 0 ] && grep -qsw 1 /consul/config/bootstrap.json; then set -- -bootstrap-expect=0; fi

for file in /consul/run/pod.hcl /consul/config/*.json; do set -- "$@" "-config-file=$file"; done
exec consul agent "$@"
