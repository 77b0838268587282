#!/bin/sh
# Runs a command on Linux with the restrictions of a Mac, as the user nobody. It needs root.
# usage: as-mac.sh [NAME=VALUE...] COMMAND...
set -eu
[ "${1:-}" = --inside ] || exec unshare --mount --net "$0" --inside "$@"
shift

# One loopback address.
ip link set lo name lo0 up
ip address del 127.0.0.1/8 dev lo0
ip address add 127.0.0.1/32 dev lo0

# The user can reach Node and the preload, wherever root has them.
node=$(dirname "$(dirname "$(node -p process.execPath)")")
mount -t tmpfs -o mode=755 none /run
mkdir /run/node /run/proc
mount --bind "$node" /run/node
cp "$(dirname "$0")/as-mac.cjs" /run/

# A temporary folder of 49 bytes, whose real path has 8 more.
temporary=/var/folders/zz/zyxvpxvq6csfxvn_n0000000000000/T/
mount -t tmpfs -o mode=755 none /var
mkdir -p /var/private/folders /var/home
ln -s private/folders /var/folders
mkdir -p $temporary
chown nobody: $temporary /var/home

mount --bind "$(command -v bash)" /bin/sh

# No /sys and no /proc, but for the files in which Node and the compiler find their own path, their
# memory and the processors. A Mac has system calls for that. as-mac.cjs hides these from node:fs.
mount -t tmpfs -o mode=755 none /sys
mount --rbind /proc /run/proc
mount -t tmpfs -o mode=755 none /proc
ln -s /run/proc/self /run/proc/stat /run/proc/cpuinfo /proc/

exec prlimit --nofile=256:10240 setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups \
  env -i PATH=/run/node/bin:/usr/bin:/bin HOME=/var/home SHELL=/bin/bash LANG=C.UTF-8 TMPDIR=$temporary \
  NODE_OPTIONS=--require=/run/as-mac.cjs npm_config_update_notifier=false "$@"
