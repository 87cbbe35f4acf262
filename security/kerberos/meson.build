# The Kerberos library is optional. Its credential stores and replay cache files need MIT's 1.18.
gssapi = dependency('mit-krb5-gssapi', version: '>=1.18', required: get_option('kerberos'))
kerberos = gssapi.found() ? [gssapi, dependency('mit-krb5')] : []
security_sources += files('login_module.c', gssapi.found() ? 'kerberos_mit.c' : 'kerberos_absent.c')
