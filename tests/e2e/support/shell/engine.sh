#!/usr/bin/env bash
# engine.sh -- a Docker engine for one test, which sources this file and sets $top. It is Debian 13's, in the root of scripts/debian13,
# with a network and processes of its own. It changes neither the host's firewall nor another engine's containers.
. "${top:?}/tests/e2e/support/shell/scratch.sh"

# enter_engine_root COMMAND...: runs the command there. Its network reaches the host's package sources until it calls go_offline.
enter_engine_root() (
  ENGINE_WORK=$(mktemp -d /var/tmp/jackdaw-engine.XXXXXX)
  export ENGINE_WORK
  mkfifo "$ENGINE_WORK"/{online,offline}
  unshare --net --pid --fork --kill-child --mount-proc "${top:?}/scripts/debian13" "$@" <&0 &
  inside=$!
  at_exit "$ENGINE_WORK" 'kill -KILL $inside 2>/dev/null'
  while [ "$(readlink /proc/$inside/ns/net)" = "$(readlink /proc/self/ns/net)" ]; do sleep 0.05; done
  # It ends when the test closes `offline`.
  slirp4netns --configure --mtu=65520 --disable-host-loopback --ready-fd=3 --exit-fd=4 $inside tap0 \
    3>"$ENGINE_WORK/online" 4<"$ENGINE_WORK/offline" >"$ENGINE_WORK/slirp.log" 2>&1 &
  wait $inside
)

# The first call inside. One test at a time uses the engine's directory, which keeps the layers with the packages.
go_online() {
  local ready
  exec 7<"$ENGINE_WORK/online" 8>"$ENGINE_WORK/offline" 9>/var/lib/docker.lock
  read -r -n 1 -u 7 ready || { cat "$ENGINE_WORK/slirp.log"; return 1; }
  flock 9
  echo 'nameserver 10.0.2.3' >"$ENGINE_WORK/resolv.conf" # That of slirp4netns.
  [ "$ready" = 1 ] && mount --bind "$ENGINE_WORK/resolv.conf" /etc/resolv.conf
}

go_offline() {
  exec 8>&-
  while ip link show tap0 >/dev/null 2>&1; do sleep 0.05; done
}

start_engine() {
  local began=$EPOCHREALTIME
  unset "${!DOCKER_@}"
  export DOCKER_CONFIG=$ENGINE_WORK/client
  dockerd --cgroup-parent jackdaw-test >>"$ENGINE_WORK/dockerd.log" 2>&1 8>&- &
  engine=$!
  until docker info >/dev/null 2>&1; do
    kill -0 $engine 2>/dev/null || { tail -n 5 "$ENGINE_WORK/dockerd.log"; return 1; }
    sleep 0.2
  done
  # The engine itself keeps only its last 256 events.
  docker events --since "$began" --filter event=die --filter event=tag >>"$ENGINE_WORK/events" 2>/dev/null 8>&- --format \
    '{{index .Actor.Attributes "name"}} {{index .Actor.Attributes "com.docker.compose.oneoff"}} {{index .Actor.Attributes "com.docker.compose.service"}}={{index .Actor.Attributes "exitCode"}}' &
}

# Prints SERVICE=STATUS for each container of a compose service that has ended since the last call. A tag marks the call in the events.
ended_services() {
  local mark=mark:$SRANDOM
  docker tag debian:13 $mark && docker rmi $mark >/dev/null || return 1
  until grep -q "^$mark " "$ENGINE_WORK/events"; do sleep 0.05; done
  awk -v mark=$mark '$1 == mark { printf "%s", found; exit } /^mark:/ { found = "" } $2 == "False" { found = found $3 "\n" }' "$ENGINE_WORK/events"
}

stop_engine() { kill "$engine" && wait "$engine"; }

# Removes what an interrupted run has left, and the old layers.
clean_engine() {
  docker ps --all --quiet | xargs -r docker rm --force --volumes \
    && docker volume prune --all --force && docker network prune --force && docker image prune --force \
    && docker builder prune --force --keep-storage 2GB
} >/dev/null

# An engine that has started with the containers of an interrupted run can keep their ports after their removal. So it starts again.
start_clean_engine() {
  local left
  start_engine && left=$(docker ps --all --quiet) && clean_engine || return 1
  [ -z "$left" ] || { stop_engine && start_engine; }
}

# The base image debian:13, from debootstrap.
import_base() {
  # shellcheck source=deploy/debian/root.sh
  docker image inspect debian:13 >/dev/null 2>&1 || (. "$top/deploy/debian/root.sh" && docker import "$(root_tarball trixie)" debian:13)
}

# copy_source DIR: the checkout without its builds.
copy_source() {
  mkdir "$1" && tar -C "$top" -c --anchored --exclude=./build --exclude='./build-*' --exclude=./.git/objects --exclude='./*-data' . | tar -C "$1" -x
}

# use_programs DIR: the Dockerfile there copies the programs of BUILD instead of compiling.
use_programs() {
  cp -r "${build:?}/image" "$1/programs" && printf '#!/bin/sh\ncp -r /src/programs "$2"\n' >"$1/deploy/image/compile"
}

# The programs of scripts/test --all name the loader and the libraries by their paths on the host.
reset_loader() {
  local program
  for program in programs/usr/local/bin/*; do
    patchelf --remove-rpath "$program" && patchelf --set-interpreter "$(patchelf --print-interpreter /bin/bash)" "$program" || return 1
  done
}
