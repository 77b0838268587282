# For scripts that fetch Debian packages without installing them. They set $folder and source this
# file. The packages come from the mirror that this machine already uses.

# Sets $mirror.
find_mirror() {
  mirror=$(cat /etc/apt/sources.list /etc/apt/sources.list.d/* 2>/dev/null |
    awk '!/^#/ { for (i = 1; i <= NF; i++) if (!found && $i ~ /^https?:.*\/debian\/?$/) { print $i; found = 1 } }')
  [ -n "$mirror" ] || { echo "${0##*/}: no Debian mirror in this machine's apt sources" >&2; exit 1; }
}

# Runs apt-get in $folder/packages, with the lists of one release and none of this machine's.
from_debian() ( # deb|deb-src RELEASE ARGUMENT...
  find_mirror
  keyring=/usr/share/keyrings/debian-archive-keyring.gpg
  apt=$folder/apt/$2-$1
  mkdir -p "$apt/lists/partial" "$apt/no-parts" "$apt/cache/archives/partial" "$folder/packages"
  if [ -e "$keyring" ]; then echo "$1 [signed-by=$keyring] $mirror $2 main"; else echo "$1 $mirror $2 main"; fi >"$apt/sources.list"
  shift 2
  get() {
    apt-get -qq -o "Dir::Etc::sourcelist=$apt/sources.list" -o "Dir::Etc::sourceparts=$apt/no-parts" \
      -o "Dir::State::lists=$apt/lists" -o "Dir::Cache=$apt/cache" -o APT::Sandbox::User=root "$@"
  }
  [ -e "$apt/updated" ] || { get update && touch "$apt/updated"; }
  cd "$folder/packages" && get "$@"
)
