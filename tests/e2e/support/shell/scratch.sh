#!/usr/bin/env bash
# scratch.sh -- scratch.py for the tests in shell, which source this file.

# at_exit DIRECTORY [COMMAND]: at the exit, runs the command, which stops the test's processes. Then a test that has passed removes the
# directory, and one that has failed prints `kept: DIRECTORY`.
at_exit() {
  scratch_directory=$1 scratch_command=${2:-}
  trap 'leave_scratch $?' EXIT
  trap 'exit 1' TERM INT
}

leave_scratch() {
  eval "$scratch_command"
  if [ "$1" = 0 ]; then rm -rf "$scratch_directory"; else echo "kept: $scratch_directory"; fi
}
