#!/bin/sh
# Runs a command as a container engine would, in a copy of this system. See container.ts.
# usage, in new namespaces: container.sh FOLDER HOSTNAME COMMAND...
# FOLDER has the files `hosts` and `build`, and `mounts` with lines "OPTIONS SOURCE TARGET".
set -eu
folder=$1
hostname "$2"
shift 2
mkdir "$folder/layers"
mount -t tmpfs tmpfs "$folder/layers"
cd "$folder/layers"
mkdir changes work root
mount -t overlay overlay -o lowerdir=/,upperdir=changes,workdir=work root
mount -t proc proc root/proc
mount --rbind /dev root/dev

# The base image has no such users, and no Consul.
rm -rf root/etc/shadow root/etc/gshadow root/etc/hosts root/consul root/usr/local/bin/consul
echo root:x:0:0::/root:/bin/sh >root/etc/passwd
echo root:x:0: >root/etc/group
cp "$folder/hosts" root/etc/hosts
chroot root sh -e <"$folder/build"

while read -r options source target; do
  [ -d "$source" ] || touch "root$target"
  mount --bind -o "$options" "$source" "root$target"
done <"$folder/mounts"
exec chroot root "$@"
