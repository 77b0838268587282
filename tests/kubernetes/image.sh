# Builds the image from the tarball for servers, and prints its ID. image.ts runs this in an empty
# folder, under a lock.
# usage: sh image.sh CLONE STORAGE-OPTION...
set -eu
clone=$1
shift
. "$clone/scripts/peers/debian.sh"

# No registry is asked. Docker's own base is also Debian's variant "minbase".
base=docker.io/library/debian:12-slim
if ! buildah "$@" inspect --type image $base >/dev/null 2>&1; then
  find_mirror
  # The mounts of debootstrap end with this namespace, even if it is killed.
  unshare --mount debootstrap --variant=minbase bookworm base "$mirror" >&2
  rm -f base/var/cache/apt/archives/*.deb
  printf 'FROM scratch\nCOPY base /\nENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\nCMD ["bash"]\n' >Dockerfile
  buildah "$@" bud --isolation chroot --format docker --tag $base . >&2
fi

"$clone/scripts/server-package" --uncompressed >&2
tar -xf proconsul-*.tar
buildah "$@" bud --isolation chroot --format docker --layers --pull-never --tag proconsul --iidfile id proconsul-*/ >&2
# Each change of the code leaves a layer with the executable. Tests may still use the recent ones.
podman "$@" image prune --force --filter until=6h >&2
cat id
