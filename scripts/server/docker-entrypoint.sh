#!/bin/sh
# The entry point of the container image. It takes the commands and variables of HashiCorp's image;
# docs/guides/container.md describes them. The command replaces this shell, so it gets all signals.
set -eu
data=${CONSUL_DATA_DIR:-/consul/data}
config=${CONSUL_CONFIG_DIR:-/consul/config}

fail() {
  echo "docker-entrypoint.sh: $1" >&2
  exit 1
}

# Prints the first IPv4 address of an interface.
address_of() { # VARIABLE INTERFACE
  ip -o -4 address show dev "$2" | sed -n '1s/.* inet \([0-9.]*\).*/\1/p' | grep . ||
    fail "$1 is $2, but this container has no such interface with an IPv4 address"
}

# Asks the program's shell completion, so that this script needs no list of commands.
is_subcommand() {
  case $1 in -* | help) return 0 ;; esac
  COMP_LINE="consul $1" consul </dev/null | grep -qxF -- "$1"
}

names_configuration() {
  for word; do
    case $word in -config-dir* | --config-dir* | -config-file* | --config-file*) return 0 ;; esac
  done
  return 1
}

[ $# -gt 0 ] || set -- agent -dev -client 0.0.0.0

# HashiCorp's image adds no folders to `consul agent`. Such a command may choose one of several
# files in the folder, or have data_dir in a file, and both must keep their meaning.
adds_folders=true
if [ "$1" = consul ]; then
  if names_configuration "$@"; then adds_folders=false; fi
elif is_subcommand "$1"; then
  set -- consul "$@"
fi

# The added flags come first, so that those of the command win.
if [ "$1" = consul ] && [ "${2:-}" = agent ]; then
  shift 2
  if [ -n "${CONSUL_BIND_INTERFACE:-}" ]; then
    address=$(address_of CONSUL_BIND_INTERFACE "$CONSUL_BIND_INTERFACE")
    set -- "-bind=$address" "$@"
  fi
  if [ -n "${CONSUL_CLIENT_INTERFACE:-}" ]; then
    address=$(address_of CONSUL_CLIENT_INTERFACE "$CONSUL_CLIENT_INTERFACE")
    set -- "-client=$address" "$@"
  fi
  if $adds_folders; then set -- "-data-dir=$data" "-config-dir=$config" "$@"; fi
  set -- consul agent "$@"
fi

drops_root=false
if [ "$1" = consul ] && [ "$(id -u)" = 0 ] && [ -z "${CONSUL_DISABLE_PERM_MGMT+set}" ]; then
  drops_root=true
  uid=${CONSUL_UID:-$(id -u consul)}
  gid=${CONSUL_GID:-$(id -g consul)}
fi

if [ -n "${CONSUL_LOCAL_CONFIG:-}" ]; then
  # Only its owner can read the file, because it may hold secrets. A rename follows no link that
  # the agent's user has left in its place.
  draft=$(mktemp "$config/.local.XXXXXX") || fail "CONSUL_LOCAL_CONFIG cannot be saved; make $config writable"
  printf '%s\n' "$CONSUL_LOCAL_CONFIG" >"$draft"
  if $drops_root; then chown -h "$uid:$gid" "$draft"; fi
  mv -fT "$draft" "$config/local.json"
fi

$drops_root || exec "$@"

# A new bind mount belongs to root. The files of the configuration keep their owner, because they
# are often the host's own. A failure is no reason to stop: the folder may be usable as it is.
mkdir -p "$data" "$config"
find -H "$data" ! -user "$uid" -exec chown -h "$uid:$gid" {} + || true
if [ -w "$config" ]; then chown "$uid:$gid" "$config" || true; fi

if [ -n "${CONSUL_ALLOW_PRIVILEGED_PORTS+set}" ]; then
  set -- --inh-caps=+net_bind_service --ambient-caps=+net_bind_service "$@"
fi
# Groups from --group-add stay, because Docker checks need one. The group root does not.
groups=$(id -G | tr ' ' '\n' | sed '/^0$/d' | paste -sd, -)
HOME=/consul exec setpriv --reuid="$uid" --regid="$gid" --groups="$gid${groups:+,$groups}" "$@"
