# For "." in a script that has set $root. Sets $runtime to node, bun or deno, and $program to that
# runtime's path, which is empty if it is not in PATH. Uses no other program, so that PATH needs to
# hold nothing but the runtime.
runtime=${CONSUL_RUNTIME:-}
# `bun start` and `bun run` mean Bun, even where Node is installed.
[ -n "$runtime" ] || case ${npm_config_user_agent:-} in bun/*) runtime=bun ;; deno/*) runtime=deno ;; esac

case $runtime in
  node | bun | deno) program=$(command -v "$runtime") || program= ;;
  "")
    for runtime in node bun deno ""; do
      [ -n "$runtime" ] || { echo "consul: no runtime is in PATH; install Node.js, Bun or Deno" >&2; exit 1; }
      program=$(command -v "$runtime") && break
    done ;;
  *) echo "consul: CONSUL_RUNTIME is '$runtime'; it can be node, bun or deno" >&2; exit 1 ;;
esac

# The copy that scripts/prepare has downloaded, if any.
downloaded=$root/.toolchain/$runtime/node_modules/.bin/$runtime
[ -n "$program" ] || [ ! -x "$downloaded" ] || program=$downloaded
