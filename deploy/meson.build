# Installs the systemd units, the system user, the sample properties and the manual.
prefix = get_option('prefix')
docdir = prefix / get_option('datadir') / 'doc' / 'jackdaw'
foreach daemon : ['broker', 'controller']
  configure_file(
    input: 'systemd/jackdaw-@0@.service.in'.format(daemon),
    output: 'jackdaw-@0@.service'.format(daemon),
    configuration: {'bindir': prefix / get_option('bindir'), 'docdir': docdir},
    install_dir: prefix / 'lib' / 'systemd' / 'system')
endforeach
install_data('systemd/jackdaw.sysusers.conf', rename: 'jackdaw.conf',
  install_dir: prefix / 'lib' / 'sysusers.d')
install_data('../README.md', '../DESIGN.md', 'examples/broker.properties',
  'examples/controller.properties', install_dir: docdir)
install_data('examples/secure/broker.properties', 'examples/secure/controller.properties',
  install_dir: docdir / 'secure')
install_subdir('../docs', install_dir: docdir)
# Earlier versions installed the reference under this name.
install_data('../docs/configuration-reference.md', rename: 'CONFIG.md', install_dir: docdir)
