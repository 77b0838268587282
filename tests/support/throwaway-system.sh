#!/bin/sh
# Boots systemd in a copy of this system, until standard input ends. See throwaway-system.ts.
# usage: throwaway-system.sh start EMPTY_FOLDER SHARED_FOLDER
set -eu
self=$(realpath "$0") step=$1 folder=$2 shared=$3
group=$folder/groups/$(basename "$folder")

case $step in
start) exec unshare --mount --cgroup sh "$self" supervise "$folder" "$shared" ;;

supervise)
  mount -t tmpfs tmpfs "$folder"
  cd "$folder"
  mkdir groups changes work root
  mount -t cgroup2 cgroup2 groups
  mkdir "$group"
  sh "$self" isolate "$folder" "$shared" &
  echo $!
  # Ctrl-C also reaches this process, which still has to clean up.
  trap "" INT TERM HUP PIPE
  cat >/dev/null
  # The end of the first process ends all others, and only then does `unshare` return.
  kill -KILL $(ps -o pid= --ppid $!) || true
  wait
  find "$group" -depth -type d -exec rmdir {} +
  ;;

isolate)
  echo $$ >"$group/cgroup.procs"
  exec unshare --mount --cgroup --net --uts --ipc --pid --kill-child sh "$self" boot "$folder" "$shared"
  ;;

boot)
  mount -t overlay overlay -o lowerdir=/,upperdir=changes,workdir=work root
  cd root
  # The settings of the kernel are shared with the host, so they are read-only.
  mount -t proc proc proc
  mount --bind -o ro proc/sys proc/sys
  mount -t sysfs -o ro sysfs sys
  mount -t cgroup2 cgroup2 sys/fs/cgroup
  for empty in dev run tmp; do mount -t tmpfs -o mode=755 tmpfs $empty; done
  chmod 1777 tmp
  cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty /dev/fd dev
  mkdir dev/pts run/host-root run/units
  mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
  ln -s pts/ptmx dev/ptmx
  mount --bind -o ro "$shared" mnt
  pivot_root . run/host-root
  cd /
  umount --lazy /run/host-root

  # None of the host's services may start: only the journal and the bare targets remain.
  cp -a /lib/systemd/system/*.target /lib/systemd/system/systemd-journald.s* /run/units
  rm -rf /lib/systemd/system/* /etc/systemd/system/* /usr/local/lib/systemd /lib/systemd/system-generators
  mv /run/units/* /lib/systemd/system
  printf '[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=\n' >/etc/systemd/journald.conf
  mkdir /etc/systemd/system/multi-user.target.wants
  ln -s /lib/systemd/system/systemd-journald.service /etc/systemd/system/multi-user.target.wants
  # Images for containers tell dpkg to leave man pages out.
  rm -rf /etc/dpkg/dpkg.cfg.d /etc/consul.d /var/lib/consul
  # dpkg would index all man pages after each change, which takes seconds.
  rm -f /var/lib/man-db/auto-update
  touch /run/throwaway
  exec setpriv --bounding-set=-sys_time,-sys_module,-sys_boot,-sys_rawio \
    env -i container=test /lib/systemd/systemd --unit=multi-user.target
  ;;
esac
