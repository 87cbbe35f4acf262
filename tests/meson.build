# Criterion's macros are not -Wconversion clean; our own code is. Optimising them would take a third
# of the whole build's time.
unit_args = ['-Wno-conversion', '-Wno-sign-conversion', '-Wno-missing-prototypes', '-Wno-pedantic',
             '-Wno-shadow', '-Wno-cast-qual', '-O0']

# Tests with many seeds run every SEED_STEP-th one. A sanitizer build only repeats them.
unit_args += '-DSEED_STEP=@0@'.format(get_option('b_sanitize') == 'none' ? 1 : 5)

# The libraries are fully instrumented. For the tests' own code, that takes four times as long to
# compile, so it keeps only the checks of addresses.
if get_option('b_sanitize') == 'address,undefined' and meson.get_compiler('c').get_id() == 'gcc'
  unit_args += ['-fno-sanitize=undefined', '-fno-sanitize-address-use-after-scope',
                '--param=asan-instrumentation-with-call-threshold=0']
endif

# There are over 200 test programs, and lld links them in a fraction of the time. The product keeps the default linker.
fast_linker = declare_dependency(link_args: meson.get_compiler('c').get_supported_link_arguments('-fuse-ld=lld'))

if get_option('b_sanitize') != 'none' or not get_option('criterion')
  # unit/plain/README.md has the reasons.
  unit_args += ['-Wno-unused-parameter', '-Wno-unused-variable', '-Wno-unused-but-set-variable']
  plain = static_library('plain', files('unit/plain/plain.c'), include_directories: ['unit/plain'])
  criterion = declare_dependency(include_directories: ['unit/plain'], link_with: plain, dependencies: fast_linker)
else
  # Nothing refers to the sections with the tests, so the image's --gc-sections would remove them.
  criterion = declare_dependency(dependencies: [dependency('criterion'), fast_linker], link_args: '-Wl,--no-gc-sections')
endif

subdir('sim')
subdir('unit')
subdir('search')
subdir('fuzz')
subdir('bench')
