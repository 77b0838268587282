# The first half of dist/consul.cjs, in a comment of JavaScript. It starts a runtime with the right
# flags, which a line "#!" cannot do on every system. The runtime then reads launcher.ts.

# Under `bunx --bun`, "node" is Bun. It would run code that a file in the current folder names.
on_bun() { exec bun --no-env-file --no-install --config=/dev/null --tsconfig-override=/dev/null "$0" "$@"; }
case $PATH in *bun-node-*) on_bun "$@" ;; esac
command -v node >/dev/null || ! command -v bun >/dev/null || on_bun "$@"

# These commands run long or load plugins or libraries. A small young generation is no slower, and
# 5,000 waiting clients need a third less memory. Any such flag slows the start of Node, though.
case $* in
  agent* | console* | rendezvous* | validate* | discover* | plugin* | tls* | join*" "[!-]*=* | [!a-z]*)
    exec node --max-semi-space-size=4 "$0" "$@" ;;
esac

# Node parses all certificates at its start if this variable is set, which takes longer than a whole
# command. The program gets the variable back, and reads that file when it needs TLS.
export CONSUL_SHORT_COMMAND="${NODE_EXTRA_CA_CERTS:-}"
unset NODE_EXTRA_CA_CERTS
exec node "$0" "$@"
