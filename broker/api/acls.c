/* DescribeAcls, from the shard's image. */
#include <stdlib.h>

#include "broker/api/handlers.h"
#include "common/check.h"
#include "proto/kafka_errors.h"
#include "proto/meta_acl_filter.h"
#include "proto/msg/describe_acls.h"
#include "security/options.h"

/* The first pass has no arrays and only counts. */
struct listing {
    const struct meta_acl_resource *last;
    struct describe_acls_response_resource *resources;
    struct describe_acls_response_acl *acls;
    uint32_t resource_count;
    uint32_t acl_count;
};

static void on_match(void *context, const struct meta_acl_resource *resource,
                     const struct meta_acl *acl)
{
    struct listing *l = context;
    bool is_first = resource != l->last;
    l->last = resource;
    l->resource_count += is_first;
    l->acl_count++;
    if (l->acls == NULL) return;

    struct describe_acls_response_acl *to = &l->acls[l->acl_count - 1];
    *to = (struct describe_acls_response_acl){.principal = slice_of_text(acl->principal),
                                              .host = slice_of_text(acl->host),
                                              .operation = acl->operation,
                                              .permission_type = acl->permission};
    struct describe_acls_response_resource *group = &l->resources[l->resource_count - 1];
    if (is_first)
        *group =
            (struct describe_acls_response_resource){.resource_type = resource->type,
                                                     .resource_name = slice_of_text(resource->name),
                                                     .pattern_type = resource->pattern,
                                                     .acls.items = to};
    group->acls.count++;
}

/* The lists are on the heap: all ACLs of a cluster may not fit into the scratch arena. */
static void answer_with_acls(struct shard *s, struct request *r,
                             const struct meta_acl_binding *filter)
{
    struct listing counted = {0};
    (void)meta_acl_select(&s->image.security, filter, on_match, &counted);
    struct listing l = {.resources = calloc(counted.resource_count + 1, sizeof *l.resources),
                        .acls = calloc(counted.acl_count + 1, sizeof *l.acls)};
    CHECK(l.resources != NULL && l.acls != NULL); /* Smaller than the image. */
    (void)meta_acl_select(&s->image.security, filter, on_match, &l);
    CHECK(l.acl_count == counted.acl_count);

    struct describe_acls_response response = {
        .resources = {l.resources, (int32_t)l.resource_count}};
    request_answer(s, r, &response);
    free(l.acls);
    free(l.resources);
}

static void answer_with_error(struct shard *s, struct request *r, int16_t error, const char *why)
{
    struct describe_acls_response response = {.error_code = error,
                                              .error_message = slice_of_text(why)};
    request_answer(s, r, &response);
}

bool handle_describe_acls(struct shard *s, struct request *r, struct slice body)
{
    struct describe_acls_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    const struct security_options *security = s->options->node.security;
    struct meta_acl_binding filter = {.type = q.resource_type_filter,
                                      .pattern = q.pattern_type_filter,
                                      .name = q.resource_name_filter,
                                      .principal = q.principal_filter,
                                      .host = q.host_filter,
                                      .operation = q.operation,
                                      .permission = q.permission_type};
    const char *fault = meta_acl_filter_fault(&filter);
    if (security == NULL || !security->authorizer.is_enabled)
        answer_with_error(s, r, KAFKA_SECURITY_DISABLED,
                          "no authorizer is configured on this broker");
    else if (fault != NULL)
        answer_with_error(s, r, KAFKA_INVALID_REQUEST, fault);
    else
        answer_with_acls(s, r, &filter);
    return true;
}
