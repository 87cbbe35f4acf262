#!/usr/bin/env bash
# checks.sh -- what the tests of installations share. They source this file.
passed=0 failed=0

# ok CLAIM COMMAND...
ok() {
  local what=$1 out
  shift
  if out=$("$@" 2>&1); then
    passed=$((passed + 1))
    echo "ok      $what"
  else
    failed=$((failed + 1))
    tail -n 20 <<<"$out"
    echo "FAILED  $what"
    return 1
  fi
}

fails() { ! "$@"; }

# prints TEXT COMMAND...: the command succeeds, and its output is TEXT.
prints() {
  local out
  out=$("${@:2}" 2>&1) && [ "$out" = "$1" ] && return
  echo "$out"
  return 1
}

# says PATTERN COMMAND...: the command succeeds, and its output matches.
says() {
  local out
  out=$("${@:2}" 2>&1) && grep -qE -- "$1" <<<"$out" && return
  echo "$out"
  return 1
}

# main_job RECORDS: the README's example, in an empty directory, with the `jackdaw` in PATH.
main_job() (
  directory=$(mktemp -d)
  trap 'jackdaw down --wipe; cd /; rm -rf "$directory"' EXIT
  cd "$directory" \
    && jackdaw up --port 21092 \
    && jackdaw topics create orders --partitions 3 \
    && seq "$1" | jackdaw produce orders --acks all \
    && jackdaw kill broker-2 \
    && timeout 60 jackdaw consume orders --exit-at-end | sort -n | cmp - <(seq "$1") \
    && jackdaw start broker-2
)

finish() {
  echo "$passed passed, $failed failed${1:+, $1 skipped}"
  exit $((failed > 0))
}
