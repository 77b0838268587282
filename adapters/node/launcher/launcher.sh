# The first half of dist/consul.cjs, in a comment of JavaScript. It starts a runtime with the right
# flags, which a line "#!" cannot do on every system. The runtime then reads launcher.ts.
# `_script` is the path of that file. scripts/consul sources these lines, which spares a second shell.

# Under `bunx --bun`, "node" is Bun. It would run code that a file in the current folder names.
on_bun() { exec bun --no-env-file --no-install --config=/dev/null --tsconfig-override=/dev/null "$_script" "$@"; }
case $PATH in *bun-node-*) on_bun "$@" ;; esac
command -v node >/dev/null || ! command -v bun >/dev/null || on_bun "$@"

# Node would give its heap half of a container's memory, and at most 4 GiB. Sets `_heap` to a flag for
# three quarters, unless the user has chosen a size. adapters/node-api/memory.ts reads the same files.
size_heap() {
  _heap= _least=
  case ${NODE_OPTIONS:-} in *max[-_]old[-_]space[-_]size*) return ;; esac
  [ ! -r /proc/self/cgroup ] || while IFS=: read -r _ _controllers _group; do
    case ,$_controllers, in
      ,,) _root=/sys/fs/cgroup _files="memory.max memory.high" ;;
      *,memory,*) _root=/sys/fs/cgroup/memory _files=memory.limit_in_bytes ;;
      *) continue ;;
    esac
    while :; do
      for _file in $_files; do
        # A group without a limit has "max", or a number of 19 digits.
        read -r _bytes 2>/dev/null <"$_root$_group/$_file" && [ "${#_bytes}" -lt 16 ] && [ "$_bytes" -gt 0 ] 2>/dev/null || continue
        [ -n "$_least" ] && [ "$_least" -le $((_bytes >> 20)) ] || _least=$((_bytes >> 20))
      done
      [ "$_group" != "${_group%/*}" ] || break
      _group=${_group%/*}
    done
  done </proc/self/cgroup
  case ${CONSUL_MEMORY_MIB:-} in "" | 0* | ? | *[!0-9]*) ;; *) _least=$CONSUL_MEMORY_MIB ;; esac
  [ -z "$_least" ] || _heap=--max-old-space-size=$((_least * 3 / 4))
}

# These commands run long. A small young generation is no slower, and 5,000 waiting clients need a
# third less memory. V8 would let the old generation grow to four times its live data before it
# collects, and its four helper threads would crowd out the main one on a small machine. Any such
# flag slows the start of Node, though.
case $* in
  agent* | console* | "connect proxy"* | rendezvous*)
    size_heap
    exec node --v8-pool-size=1 --heap-growing-percent=50 --max-semi-space-size=4 $_heap "$_script" "$@" ;;
esac

# Node parses all certificates at its start if this variable is set, which takes longer than a whole
# command. The program gets the variable back, and reads that file when it needs TLS.
export CONSUL_EXTRA_CA_CERTS="${NODE_EXTRA_CA_CERTS:-}"
unset NODE_EXTRA_CA_CERTS
exec node "$_script" "$@"
