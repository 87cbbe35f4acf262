net_sources = files('gate.c', 'request.c', 'router.c', 'validator.c')
subdir('authentication')
subdir('authorization')
subdir('quotas')
