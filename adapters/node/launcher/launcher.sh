# The first half of dist/consul.cjs, in a comment of JavaScript. It starts a runtime with the right
# flags, which a line "#!" cannot do on every system. The runtime then reads launcher.ts.
# `_script` is the path of that file. scripts/consul sources these lines, which spares a second shell.

# Under `bunx --bun`, "node" is Bun. It would run code that a file in the current folder names.
on_bun() { exec bun --no-env-file --no-install --config=/dev/null --tsconfig-override=/dev/null "$_script" "$@"; }
case $PATH in *bun-node-*) on_bun "$@" ;; esac
command -v node >/dev/null || ! command -v bun >/dev/null || on_bun "$@"

# These commands run long or load plugins or libraries. A small young generation is no slower, and
# 5,000 waiting clients need a third less memory. Any such flag slows the start of Node, though.
case $* in
  agent* | console* | "connect proxy"* | rendezvous* | validate* | discover* | plugin* | tls* | join*" "[!-]*=* | [!a-z]*)
    exec node --max-semi-space-size=4 "$_script" "$@" ;;
esac

# Node parses all certificates at its start if this variable is set, which takes longer than a whole
# command. The program gets the variable back, and reads that file when it needs TLS.
export CONSUL_SHORT_COMMAND="${NODE_EXTRA_CA_CERTS:-}"
unset NODE_EXTRA_CA_CERTS CONSUL_MISSING_IMAGE

# The rest starts Node from a heap image (see heap-image.ts). Its settings do not suit commands that
# wait or run other programs, and it fits only a Node without further options.
case ${1:-} in lock | watch | exec | monitor) exec node "$_script" "$@" ;; esac
[ -z "${NODE_OPTIONS:-}" ] && read -r _boot 2>/dev/null </proc/sys/kernel/random/boot_id || exec node "$_script" "$@"
_self=$_script
[ ! -L "$_script" ] || _self=$(readlink -f "$_script" 2>/dev/null)
_name=.image-@BUILD@-$_boot
_image=${_self%consul.cjs}$_name
# A completion of the shell may load any command.
_heap=
case ${COMP_LINE+completion }${1:-} in @FREQUENT@) _heap=$_image/frequent-commands ;; esac
[ -r "$_heap" ] || _heap=$_image/commands
# `$(command -v node)` would cost a process.
_path=$PATH:
until _node=${_path%%:*}/node; [ -x "$_node" ] || [ -z "$_path" ]; do _path=${_path#*:}; done

if [ -z "$_self" ] || ! [ "$_node" -ef "$_image/node" ] || [ "$_node" -nt "$_image/stamp" ] || [ "$_node" -ot "$_image/stamp" ]; then
  export CONSUL_MISSING_IMAGE="$_name" CONSUL_FOUND_NODE="$_node"
elif [ -r "$_heap" ]; then
  # Node copies the image twice. In huge pages, that takes 6 ms less. With one arena, further
  # threads clear no such page for themselves.
  export GLIBC_TUNABLES="${GLIBC_TUNABLES:-glibc.malloc.hugetlb=1:glibc.malloc.top_pad=16777216:glibc.malloc.arena_max=1}"
  # V8's flags must be those of heap-image.ts.
  exec node --no-rehash-snapshot --no-sparkplug --no-verify-snapshot-checksum --no-short-builtin-calls \
    --v8-pool-size=1 --snapshot-blob="$_heap" "$_script" "$@"
fi
exec node "$_script" "$@"
