project('jackdaw', 'c', 'cpp', version: '0.1.0',
  default_options: ['c_std=gnu17', 'cpp_std=c++17', 'warning_level=3', 'optimization=3', 'debug=true',
                    'b_ndebug=false'])

add_project_arguments(meson.get_compiler('c').get_supported_arguments([
  '-Wshadow', '-Wconversion', '-Wsign-conversion', '-Wstrict-prototypes', '-Wmissing-prototypes',
  '-Wswitch-enum', '-Wvla', '-Wundef', '-Wcast-qual', '-Wwrite-strings', '-fno-common',
]) + ['-D_GNU_SOURCE'], language: 'c')

root = include_directories('.')
threads = dependency('threads')

subdir('common')
subdir('proto')
subdir('security')
subdir('journal')
subdir('web')
subdir('controller')
subdir('broker')
subdir('cli')
subdir('deploy')
alias_target('programs', jackdaw_cli, jackdaw_broker, jackdaw_controller)
if not get_option('tests')
  subdir_done()
endif
subdir('tests')

sim = executable('sim', sim_sources, include_directories: root,
  link_with: [sim_world, raft_sim, raft, broker, replica, journal, controller, controller_replay, meta, proto,
    security, common])

# Required seeds, seeds derived from the commit (reported only), determinism, and canaries.
# Sanitizer builds are ten times slower, so they run few seeds (more: scripts/soak --sanitizers).
# Many seeds: scripts/soak --simulator.
is_slow = get_option('b_sanitize') != 'none'
sim_seeds = files('tests/sim/seeds.txt')
test('sim_seeds', sim, suite: 'sim', env: no_fill, timeout: 1800, args: is_slow ? ['--seed', '1', '--count', '6'] :
  ['--seeds', sim_seeds, '--seed', '1001', '--count', '30', '--all-faults', '--jobs', '2'])
test('sim_same_trace', sim, suite: 'sim', timeout: 300,
  args: ['--seed', '1', '--count', is_slow ? '1' : '3', '--same-trace'])
test('sim_protocols', sim, suite: 'sim', env: no_fill, timeout: 1200,
  args: is_slow ? ['--protocols', '--seed', '1', '--count', '3'] :
  ['--protocols', '--seeds', files('tests/sim/seeds_protocols.txt'), '--seed', '1', '--count', '10', '--jobs', '2'])
test('sim_streams', sim, suite: 'sim', env: no_fill, timeout: 600,
  args: ['--streams', '--seed', '6', '--count', is_slow ? '1' : '2', '--seconds', '20'])
test('sim_transactions', sim, suite: 'sim', env: no_fill, timeout: 1200,
  args: is_slow ? ['--transactions', '--seed', '1', '--count', '2'] :
  ['--transactions', '--protocols', '--seeds', files('tests/sim/seeds_transactions.txt'),
   '--seed', '1', '--count', '12', '--jobs', '2'])
test('sim_balancer', sim, suite: 'sim', env: no_fill, timeout: 1200,
  args: ['--balancer', '--seed', '1', '--count', is_slow ? '1' : '8', '--seconds', '30', '--jobs', '2'])
test('sim_security', sim, suite: 'sim', env: no_fill, timeout: 600,
  args: ['--security', '--seed', '1', '--count', is_slow ? '2' : '8', '--seconds', '20', '--jobs', '2'])
test('sim_security_isolated', sim, suite: 'sim', env: no_fill, timeout: 600,
  args: ['--canary', 'acl_no_staleness', '--whole', '--seed', '1', '--count', is_slow ? '1' : '4',
    '--seconds', '30', '--jobs', '2'])
test('sim_share', sim, suite: 'sim', env: no_fill, timeout: 600,
  args: ['--share', '--seed', '1', '--count', is_slow ? '1' : '6', '--seconds', '20', '--jobs', '2'])
test('sim_tiered', sim, suite: 'sim', env: no_fill, timeout: 600,
  args: ['--tiered', '--seed', '1', '--count', is_slow ? '2' : '16', '--jobs', '2'] + (is_slow ? [] : ['--all-faults']))
test('sim_mistakes', sim, suite: 'sim', env: no_fill, timeout: 600,
  args: ['--mistakes', '--seed', '100', '--count', is_slow ? '1' : '8', '--seconds', '10', '--jobs', '2'] + (is_slow ? [] : ['--all-faults']))
test('sim_mirror', sim, suite: 'sim', env: no_fill, timeout: 600,
  args: is_slow ? ['--mirror', '--seed', '1', '--count', '1', '--jobs', '2'] :
  ['--mirror', '--seeds', files('tests/sim/seeds_mirror.txt'), '--seed', '1', '--count', '3', '--jobs', '2'])
if not is_slow
  # Each half keeps one core busy for the longest time, so they begin first.
  foreach half : ['1', '2']
    test('sim_canaries_' + half, sim, suite: 'sim', priority: 1, env: no_fill, timeout: 1800,
      args: ['--canaries', '--half', half])
  endforeach
  test('sim_fresh', find_program('tests/sim/fresh'), suite: 'sim', env: no_fill, timeout: 300, args: [sim, '3'])
  test('sim_stories', find_program('tests/sim/stories'), suite: 'sim', env: no_fill, timeout: 300, args: [sim])
endif
