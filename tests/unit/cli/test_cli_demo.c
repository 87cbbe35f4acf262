/* The producer and the reader of `jackdaw demo`, on librdkafka's mock cluster. */
#include <criterion/criterion.h>
#include <netinet/in.h>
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

        cr_assert_geq(numbered_on_read(p, slice_of(m->payload, m->len), r->is_repeat), 0);
        count--;
    }
}

Test(cli_demo, only_a_copy_at_a_new_offset_is_a_duplicate)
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
    cr_assert_eq(r.rewind_count, 0);

    rd_kafka_topic_t *topic = rd_kafka_topic_new(r.client, "t", NULL);
    cr_assert_eq(rd_kafka_seek(topic, 1, 2, WAIT_MS), 0);
    rd_kafka_topic_destroy(topic);
    read_records(&r, &p, 3);
    cr_assert_eq(r.rewind_count, 1);
    cr_assert_eq(p.read, 10);
    cr_assert_eq(p.duplicated, 0);

    /* The last record again, as after a retry. */
    p.sent--, p.delivered--;
    uint8_t fate = p.fates[p.sent];
    cr_assert(numbered_send(&p));
    p.fates[p.sent - 1] = fate;
    cr_assert_eq(rd_kafka_flush(p.client, WAIT_MS), 0);
    read_records(&r, &p, 1);
    cr_assert_eq(r.rewind_count, 1);
    cr_assert_eq(p.duplicated, 1);

    /* After a truncation, an old offset can have a record that is new to the reader. */
    cr_assert(numbered_send(&p));
    cr_assert_eq(numbered_on_read(&p, slice_of(p.value, 12), true), 10);
    cr_assert(p.fates[10] & FATE_READ);

    topic_reader_close(&r);
    numbered_close(&p);
    rd_kafka_mock_cluster_destroy(cluster);
    rd_kafka_destroy(host);
}
