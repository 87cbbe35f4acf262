/* PLACEHOLDER: linked only while schemas/registry/ has no functions. */
#include "schemas/registry/registry.h"

struct registry *registry_open(void)
{
    return NULL;
}
void registry_close(struct registry *r)
{
    (void)r;
}
int registry_apply(struct registry *r, struct registry_record record, int64_t offset,
                   int64_t time_ms, char why[SCHEMA_WHY_SIZE])
{
    (void)r, (void)record, (void)offset, (void)time_ms, (void)why;
    return 0;
}
void registry_decide(struct registry *r, const struct registry_request *q,
                     struct registry_decision *out)
{
    (void)r, (void)q;
    *out = (struct registry_decision){.status = 200, .is_json = true, .body = writer_with(16)};
    write_slice(&out->body, slice_of_text("[]"));
}
void registry_decision_close(struct registry_decision *d)
{
    writer_close(&d->body);
    *d = (struct registry_decision){0};
}
enum registry_cost registry_cost_of(struct slice method, struct slice target)
{
    (void)method, (void)target;
    return REGISTRY_LOOKS_UP;
}
void registry_count(const struct registry *r, struct registry_counts *out)
{
    (void)r;
    *out = (struct registry_counts){0};
}
