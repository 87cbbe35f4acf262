# The exhaustive search (criterion and unit_args: tests/meson.build; no_fill: tests/sim/meson.build).

search_engine = static_library('search_engine', 'search.c', include_directories: root)
test('search_engine', executable('test_search', 'test_search.c', include_directories: root, c_args: unit_args,
  dependencies: criterion, link_with: [search_engine, common]))

# The name of each model, and its sources.
search_models = {
  'partition': files('partition/actions.c', 'partition/broker.c', 'partition/controller.c', 'partition/log.c',
                     'partition/model.c', 'partition/oracles.c', 'partition/steps.c'),
  'raft': files('raft/checks.c', 'raft/core.c', 'raft/model.c', 'raft/network.c', 'raft/shell.c', 'raft/steps.c', 'raft/words.c'),
}

search_sources = files('main.c')
foreach name, sources : search_models
  search_sources += sources
endforeach
search = executable('search', search_sources, include_directories: root, dependencies: fast_linker,
  link_with: [search_engine, decide_fixture, decide, raft, replica, journal, meta, proto, common])

foreach name, sources : search_models
  if get_option('b_sanitize') == 'none'
    test('search_' + name, search, args: [name], suite: 'search', env: no_fill, timeout: 600)
    test('search_' + name + '_canaries', search, args: [name, '--canaries'], suite: 'search', env: no_fill, timeout: 600)
  else
    test('search_' + name, search, args: [name, '--smallest'], suite: 'search', env: no_fill, timeout: 600)
  endif
endforeach
