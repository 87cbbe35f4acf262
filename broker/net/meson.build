net_sources = files('gate.c', 'pressure.c', 'request.c', 'router.c', 'validator.c')
subdir('authentication')
subdir('authorization')
subdir('quotas')
