/* The producer and the reader of `jackdaw demo`, on librdkafka's mock cluster. */
#include <criterion/criterion.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cli/demo/numbered.h"
#include "cli/demo/reader.h"

/* It needs rdkafka.h first. */
#include <librdkafka/rdkafka_mock.h>

#define WAIT_MS 30000
#define PORT_FIRST 19700
#define PORT_END 19800

/* Replaces bind(). The mock asks for any port, and test servers stay below the ephemeral ones. */
int bind_low_port(int fd, const struct sockaddr *address, socklen_t size) __asm__("bind");

int bind_low_port(int fd, const struct sockaddr *address, socklen_t size)
{
    if (address->sa_family != AF_INET) return (int)syscall(SYS_bind, fd, address, size);

    struct sockaddr_in in;
    memcpy(&in, address, sizeof in);
    for (uint16_t port = PORT_FIRST; port < PORT_END; port++) {
        in.sin_port = htons(port);
        if (syscall(SYS_bind, fd, &in, sizeof in) == 0) return 0;
    }
    return -1;
}

static void read_records(struct topic_reader *r, struct numbered_producer *p, int count)
{
    while (count > 0) {
        const rd_kafka_message_t *m = topic_reader_next(r, WAIT_MS);
        cr_assert_not_null(m);
        if (m->err != RD_KAFKA_RESP_ERR_NO_ERROR) continue;

        cr_assert_geq(numbered_on_read(p, slice_of(m->payload, m->len)), 0);
        count--;
    }
}

Test(cli_demo, a_repeated_offset_is_a_duplicate_within_one_reading)
{
    rd_kafka_t *host = rd_kafka_new(RD_KAFKA_PRODUCER, NULL, NULL, 0);
    rd_kafka_mock_cluster_t *cluster = rd_kafka_mock_cluster_new(host, 1);
    cr_assert_eq(rd_kafka_mock_topic_create(cluster, "t", 2, 1), 0);
    const struct numbered_options options = {.bootstrap = rd_kafka_mock_cluster_bootstraps(cluster),
                                             .topic = "t",
                                             .partition_count = 2,
                                             .acks = "all",
                                             .is_idempotent = true,
                                             .filler = "x",
                                             .properties = &(struct strings){0}};
    cr_assert_not_null(strstr(options.bootstrap, ":197"));
    struct numbered_producer p;
    cr_assert(numbered_open(&p, &options));
    for (int i = 0; i < 10; i++) cr_assert(numbered_send(&p));
    cr_assert_eq(rd_kafka_flush(p.client, WAIT_MS), 0);
    struct topic_reader r;
    cr_assert(topic_reader_open(&r, options.bootstrap, "t", 2, RD_KAFKA_OFFSET_BEGINNING));
    read_records(&r, &p, 10);
    cr_assert_eq(p.duplicated, 0);

    /* As if the broker sent the offsets again. */
    rd_kafka_topic_t *topic = rd_kafka_topic_new(r.client, "t", NULL);
    cr_assert_eq(rd_kafka_seek(topic, 1, 2, WAIT_MS), 0);
    rd_kafka_topic_destroy(topic);
    read_records(&r, &p, 3);
    cr_assert_eq(p.duplicated, 3);

    topic_reader_close(&r);
    numbered_forget_reads(&p);
    cr_assert_eq(numbered_missing(&p), 10);
    cr_assert(topic_reader_open(&r, options.bootstrap, "t", 2, RD_KAFKA_OFFSET_BEGINNING));
    read_records(&r, &p, 10);
    cr_assert_eq(p.read, 10);
    cr_assert_eq(p.duplicated, 0);
    cr_assert_eq(numbered_missing(&p), 0);

    topic_reader_close(&r);
    numbered_close(&p);
    rd_kafka_mock_cluster_destroy(cluster);
    rd_kafka_destroy(host);
}

static bool is_truncation(const char *text)
{
    char payload[200];
    (void)snprintf(payload, sizeof payload, "%s", text);
    return topic_reader_sees_truncation(
        &(rd_kafka_message_t){.err = RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET, .payload = payload});
}

/* The texts are those of librdkafka 2.8.0. Its mock cannot truncate a log. */
Test(cli_demo, an_offset_out_of_range_is_no_truncation)
{
    cr_assert(is_truncation("Partition log truncation detected at offset 9 (leader epoch 1): "
                            "broker end offset is 4 (offset leader epoch 0). Reset to INVALID."));
    cr_assert_not(is_truncation("fetch failed due to requested offset not available on the "
                                "broker: Broker: Offset out of range (broker 1)"));
}
