#!/usr/bin/env bash
# readme.sh -- runs the README's blocks of commands. Tests source it after tests/package/checks.sh, and set $top.

RECORDS=1000000

# run_block HEADING ACKS OUTPUT: runs the first block under that heading in the current directory, with the acks level as its comment
# offers. Each command must succeed. OUTPUT.data keeps what `jackdaw down --wipe` deletes.
run_block() {
  local block
  block=$(awk -v heading="## $1" '$0 == heading { found = 1 } found && /^    / { print; seen = 1; next } seen { exit }' "${top:?}/README.md")
  [[ $block = *"seq $RECORDS "*'--acks all '* ]] || { echo "the README has no such block: $1"; return 1; }
  block=${block/jackdaw down --wipe/"{ cp -al jackdaw-data $3.data || true; } && jackdaw down --wipe"}
  timeout 1800 bash -e -o pipefail -c "${block/--acks all /--acks $2 }" </dev/null >"$3" 2>&1 || { cat "$3"; return 1; }
}

# counted_records ACKS OUTPUT: what `wc -l` has printed. With acks 0 and 1, the killed leader may have had the only copy of some.
# The producer is not idempotent, so a retry may write records twice.
counted_records() {
  local count
  count=$(grep -xE '[0-9]+' "$2")
  echo "records: $count"
  if [ "$1" = all ]; then [ "$count" -ge $RECORDS ]; else [ "$count" -gt $((RECORDS / 10)) ]; fi && [ "$count" -lt $((RECORDS * 2)) ]
}
