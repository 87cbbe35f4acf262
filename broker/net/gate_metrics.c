#include "broker/net/gate_metrics.h"

#include "broker/net/authentication/authentication.h"
#include "broker/net/authorization/audit.h"
#include "broker/net/quotas/quotas.h"

_Static_assert(LOGIN_FAILURE_COUNT <= METRICS_CAUSES_MAX, "each cause has a counter");
_Static_assert(QUOTA_KIND_COUNT <= METRICS_CAUSES_MAX, "each quota has a counter");

void gate_count_causes(const struct shard *s, struct shard_metrics *out)
{
    struct authentication_counters logins = authentication_counters(s);
    memcpy(out->login_failures_by_cause, logins.failures, sizeof logins.failures);
    out->logins_pending = logins.pending;
    out->reauthentications = logins.reauthentications;
    out->key_loads = logins.key_loads;
    out->key_load_failures = logins.key_load_failures;
    out->renewals = logins.renewals;
    out->renewal_failures = logins.renewal_failures;

    struct audit_counters audit = audit_counters(s);
    out->audit_changes = audit.changes;
    out->outdated_requests = audit.outdated_requests;

    const struct quota_counters *quotas = quotas_counters(s);
    memcpy(out->throttled_by_quota, quotas->throttled_requests, sizeof quotas->throttled_requests);
    memcpy(out->throttled_ms_by_quota, quotas->throttled_ms, sizeof quotas->throttled_ms);
    out->quota_connections_closed = quotas->connections_closed;
}
