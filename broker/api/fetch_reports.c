/* Reports a follower's fetch to the shards that own the idle partitions of its session
 * (partition/steps/followers.h).
 */
#include <stdlib.h>

#include "broker/api/fetch_sessions.h"
#include "broker/api/handlers.h"
#include "broker/partition/steps/followers.h"
#include "broker/partition/steps/idle_sessions.h"
#include "common/base/zeroed.h"
#include "proto/msg/data/fetch.h"

/* The fetch must not count for the partitions that it has removed. */
static void on_report(struct shard *s, const struct post_fetch_report *post)
{
    for (uint32_t i = 0; i < post->forgotten_count && !CANARY(idle_after_removal); i++) {
        struct partition *p =
            shard_partition(s, post->forgotten[i].topic_id, post->forgotten[i].partition);
        if (p != NULL) idle_sessions_remove(p, post->report.session_id);
    }
    followers_on_report(&s->host, &post->report);
}

void fetch_reports_on_post(struct shard *s, struct post_fetch_report *post)
{
    on_report(s, post);
    env_give_back(s->env, &post->post);
}

static struct post_fetch_report *new_post(const struct fetch_request *q,
                                          const struct fetch_report *report)
{
    const struct fetch_request_forgotten_topic *topics = q->forgotten_topics_data.items;
    size_t count = 0;
    for (int32_t i = 0; i < q->forgotten_topics_data.count; i++) {
        if (topics[i].partitions.count > 0) count += (size_t)topics[i].partitions.count;
    }
    struct post_fetch_report *post = zeroed(sizeof *post + count * sizeof post->forgotten[0]);
    post->post.link.kind = POST_FETCH_REPORT;
    post->report = *report;
    for (int32_t i = 0; i < q->forgotten_topics_data.count; i++) {
        const int32_t *numbers = topics[i].partitions.items;
        for (int32_t j = 0; j < topics[i].partitions.count; j++) {
            post->forgotten[post->forgotten_count].topic_id = topics[i].topic_id;
            post->forgotten[post->forgotten_count++].partition = numbers[j];
        }
    }
    return post;
}

void fetch_reports_send(struct shard *s, const struct fetch_session *session,
                        const struct fetch_request *q, const struct fetch_report *report)
{
    for (uint32_t n = 1; n <= s->options->shard_count && !s->host.is_stopping; n++) {
        if ((session->owners & UINT64_C(1) << n) == 0) continue;
        struct post_fetch_report *post = new_post(q, report);
        if (n != s->number) {
            shard_post(s, n, &post->post);
            continue;
        }
        on_report(s, post);
        free(post);
    }
}
