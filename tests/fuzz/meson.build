# With a fuzzer:
#   CC=clang CXX=clang++ meson setup build-fuzz -Dfuzz=true -Db_sanitize=address,undefined -Db_lundef=false \
#     -Dc_args=-fsanitize=fuzzer-no-link
#   ninja -C build-fuzz && build-fuzz/tests/fuzz/fuzz_kafka_codec
# Without one, each target is run over bytes drawn from a seed, as a test.
fuzzed = {
  'escape': [common],
  'frame_in': [common],
  'group_records': [replica, meta, proto, common],
  'journal_aborted': [journal, common],
  'journal_digest': [journal, common],
  'journal_index': [journal, common],
  'kafka_batch': [proto, common],
  'kafka_codec': [proto, common],
  'kafka_compress': [proto, common],
  'meta': [meta, common],
  'producers': [replica, proto, common],
  'ring': [controller_replay, decide, raft, replica, meta, proto, common],
  'rpc': [meta, common],
  'txn_records': [replica, proto, common],
}
foreach what, libraries : fuzzed
  name = 'fuzz_' + what
  if get_option('fuzz')
    executable(name, name + '.c', include_directories: root, link_with: libraries,
      link_args: '-fsanitize=fuzzer')
  else
    test(name, executable(name, name + '.c', 'replay.c', include_directories: root,
      link_with: libraries))
  endif
endforeach

foreach name : ['fuzz_kraft_records']
  if get_option('fuzz')
    executable(name, name + '.c', include_directories: root,
      link_with: [kafka_import, meta, proto, common], link_args: '-fsanitize=fuzzer')
  else
    target = executable(name, name + '.c', 'replay.c', include_directories: root,
      link_with: [kafka_import, meta, proto, common])
    test(name, target)
    test(name + '_corpus', target, args: files('corpus/kraft_records/all', 'corpus/kraft_records/changes',
      'corpus/kraft_records/transaction', 'corpus/kraft_records/refused'))
  endif
endforeach
