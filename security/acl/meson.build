security_sources += files('api_rules.c', 'audit_event.c', 'audit_log.c', 'audit_request.c',
  'authorizer.c', 'denials.c', 'entries.c', 'error_response.c', 'hosts.c', 'requests.c',
  'responses.c', 'rule_check.c', 'tokens.c', 'topic_pages.c', 'topologies.c')
