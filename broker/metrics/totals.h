/* totals.h -- the sums of the reports of all shards. The controller link owns them. Pure except for
 * memory. Shards are numbered from 1. */
#ifndef BROKER_METRICS_TOTALS_H
#define BROKER_METRICS_TOTALS_H

#include "broker/metrics/activity.h"
#include "broker/metrics/report.h"
#include "broker/metrics/topics.h"
#include "broker/telemetry/clients.h"

struct shard_totals {
    struct metrics_report report; /* The shard's, while it has the probe. */
    struct shard_gauges gauges;
    struct writer samples; /* For the next probe. */
    bool is_scraped;       /* The same. */
    uint64_t reported_ms;
    uint64_t image_index;
};

/* The text for repeated scrapes within one turn of the link. It is freed with the next probe. */
struct scrape_cache {
    uint64_t turn;
    struct writer text;
};

struct metrics_totals {
    uint64_t opened_ms;
    int64_t opened_wall_ms;
    struct api_metrics **apis; /* By row; NULL: never used. */
    struct writer errors;      /* struct error_metrics */
    struct topic_series_table topics;
    uint64_t checked_index; /* The metadata in which the topics were last looked up. */
    struct activity_merger activity;
    struct client_list *clients;
    struct series_limits client_limits;
    uint64_t dropped_series_count; /* Of clients. */
    uint64_t dropped_push_count;
    struct scrape_cache scrapes[2]; /* Without and with names. */
    uint32_t shard_count;
    struct shard_totals shards[];
};

/* Returns the report for the next probe of a shard. */
struct metrics_report *totals_begin_report(struct metrics_totals *t, uint32_t shard);

/* That probe has returned. */
void totals_end_report(struct metrics_totals *t, uint32_t shard, uint64_t now_ms, int64_t wall_ms);

struct metrics_totals *totals_open(uint32_t shard_count, uint32_t topics_max, uint64_t now_ms,
                                   int64_t wall_ms);
void totals_close(struct metrics_totals *t); /* NULL is allowed. */

#endif
