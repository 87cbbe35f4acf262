#include "broker/api/handlers.h"
#include "broker/metrics/record.h"
#include "proto/msg/node/describe_activity.h"

bool handle_describe_activity(struct shard *s, struct request *r, struct slice body)
{
    struct describe_activity_request q;
    if (request_decode(s, r, body, &q) != 0) return false;
    struct activity_sample *samples = arena_take(&s->scratch, ACTIVITY_SECONDS, sizeof *samples);
    if (samples == NULL) return false;

    struct describe_activity_response response;
    kafka_defaults(&schema_describe_activity_response, &response);
    response.wall_ms = env_wall_ms(s->env);
    response.uptime_ms = (int64_t)(env_now_ms(s->env) - s->opened_ms);
    response.samples.items = samples;
    response.samples.count =
        activity_history_list(&s->metrics->history, env_now_ms(s->env), q.after_ms, samples);
    request_answer(s, r, &response);
    return true;
}
