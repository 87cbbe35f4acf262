#include "broker/partition/batch/timestamps.h"

#include "common/base/check.h"
#include "proto/kafka/kafka_compress.h"

bool batch_needs_timestamp_scan(const struct batch_facts *facts)
{
    const struct record_batch_header *h = &facts->header;
    return !facts->walked && (h->max_timestamp <= 0 || h->max_timestamp < h->base_timestamp);
}

bool batch_scan_timestamps(struct slice batch, size_t plain_max_bytes, struct batch_facts *facts)
{
    CHECK(!facts->walked);

    struct slice compressed =
        slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE);
    struct batch_facts found = {.header = facts->header};
    /* Otherwise each record would get the missing timestamp of the header. */
    found.header.attributes &= ~BATCH_LOG_APPEND_TIME;
    struct writer plain = writer_with(plain_max_bytes);
    bool is_read = kafka_decompress(batch_codec(&facts->header), compressed, &plain) &&
                   kafka_records_walk(writer_slice(&plain), &found) == BATCH_OK;
    writer_close(&plain);
    if (!is_read) return false;

    found.header = facts->header;
    *facts = found;
    return true;
}
