#!/usr/bin/env bash
# root.sh -- clean Debian roots, for scripts/package and tests/package/run, which source this file.
# JACKDAW_MIRROR overrides the host's mirror, and JACKDAW_CACHE the directory of the cached roots.

cache=${JACKDAW_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jackdaw-package}

die() {
  echo "${0##*/}: $*" >&2
  exit 1
}

# need PACKAGE...: installs those that are missing.
need() {
  local name missing=()
  for name; do
    [ "$(dpkg-query -W -f '${db:Status-Status}' "$name" 2>/dev/null)" = installed ] || missing+=("$name")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  [ "$(id -u)" = 0 ] || die "run this as root, or: sudo apt-get install ${missing[*]}"
  apt-get update -q >&2
  DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "${missing[@]}" >&2
}

# release_number NAME: prints nothing for a release that is not supported.
release_number() {
  case $1 in
    bookworm) echo 12 ;;
    trixie) echo 13 ;;
  esac
}

host_release() { sed -n 's/^VERSION_CODENAME=//p' /etc/os-release; }

mirror() {
  local uri
  # shellcheck disable=SC2016 # apt expands it.
  uri=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | grep -E '^https?:' | sed -n 1p) || true
  echo "${JACKDAW_MIRROR:-${uri:-http://deb.debian.org/debian}}"
}

host_proxy() {
  local proxy=''
  eval "$(apt-config shell proxy Acquire::http::Proxy)"
  echo "${http_proxy:-$proxy}"
}

root_tarball() { echo "$cache/$1-$(dpkg --print-architecture)${2:+-$2}.tar"; }

# save_root DIR TARBALL
save_root() {
  rm -f "$1"/var/cache/apt/archives/*.deb "$1"/var/cache/apt/*.bin "$1"/var/lib/apt/lists/*_*
  tar -C "$1" --numeric-owner --one-file-system -cf "$2.$$" .
  mv "$2.$$" "$2"
}

# bootstrap RELEASE: makes the tarball of a minimal root, unless it is cached.
bootstrap() {
  local tarball directory
  tarball=$(root_tarball "$1")
  [ ! -f "$tarball" ] || return 0
  need debootstrap debian-archive-keyring
  mkdir -p "$cache"
  directory=$(mktemp -d "$cache/$1.XXXXXX")
  chmod 755 "$directory"
  echo "${0##*/}: creating $tarball" >&2
  if ! http_proxy=$(host_proxy) unshare --mount debootstrap --variant=minbase "$1" "$directory" "$(mirror)" >"$tarball.log" 2>&1; then
    rm -rf --one-file-system "$directory"
    die "debootstrap failed: $(tail -n 3 "$tarball.log")"
  fi
  save_root "$directory" "$tarball"
  rm -rf --one-file-system "$directory" "$tarball.log"
}

# unpack_root TARBALL DIR
unpack_root() {
  mkdir -p "$2"
  tar -C "$2" --numeric-owner -xf "$1"
  cp -L --remove-destination /etc/resolv.conf /etc/hosts "$2/etc/"
}

# in_root DIR COMMAND...: its mounts and processes end with the command. The roots share one ccache.
in_root() {
  mkdir -p "$1/var/cache/ccache" "$cache/ccache"
  # shellcheck disable=SC2016 # The inner shell expands them.
  unshare --mount --pid --fork --kill-child sh -ec '
    mount --bind "$0" "$1/var/cache/ccache"
    mount -t proc proc "$1/proc"
    mount -t tmpfs tmpfs "$1/dev/shm"
    for device in null zero urandom; do mount --bind /dev/$device "$1/dev/$device"; done
    exec chroot "$@"' "$cache/ccache" "$1" \
    env -i HOME=/root LANG=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    DEBIAN_FRONTEND=noninteractive CCACHE_DIR=/var/cache/ccache http_proxy="$(host_proxy)" "${@:2}"
}

# build_root TOP RELEASE DIR: unpacks a root with the compilers and libraries of the source tree TOP.
build_root() {
  local tarball
  tarball=$(root_tarball "$2" build)
  if [ -f "$tarball" ]; then
    unpack_root "$tarball" "$3"
    return
  fi
  bootstrap "$2"
  unpack_root "$(root_tarball "$2")" "$3"
  cp "$1/scripts/install-deps" "$3/tmp/"
  { in_root "$3" /tmp/install-deps --build && in_root "$3" apt-get install -y -q --no-install-recommends dpkg-dev ccache git; } \
    >"$3.log" 2>&1 || die "cannot install the compilers for $2: $(tail -n 5 "$3.log")"
  save_root "$3" "$tarball"
}
