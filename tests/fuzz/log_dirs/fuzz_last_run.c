/* The file of the last run is refused, or its values are in range and survive a rewrite. */
#include <string.h>

#include "broker/log_dirs/last_run.h"
#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/wall_clock.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(struct slice bytes)
{
    struct last_run run, again;
    if (!last_run_decode(bytes, &run)) return;

    CHECK(run.wall_ms >= 0 && run.wall_ms <= WALL_MAX_MS);
    struct uuid added = {.bytes = {1}};
    last_run_add(&run, added);
    struct writer out = writer_with(LAST_RUN_SIZE);
    last_run_encode(&run, &out);
    CHECK(last_run_decode(writer_slice(&out), &again));
    CHECK(again.count == run.count && again.applied_index == run.applied_index);
    CHECK(last_run_has(&again, added));
    CHECK(uuid_equal(again.closed_by, run.closed_by));
    writer_close(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check(slice_of(data, size));

    uint8_t body[LAST_RUN_COPY_SIZE - 4] = {0};
    if (size > 0) memcpy(body, data, size < sizeof body ? size : sizeof body);
    body[0] %= 2 * RPC_INCARNATIONS_MAX;
    struct writer out = writer_with(LAST_RUN_SIZE);
    write_bytes(&out, body, sizeof body);
    write_i32(&out, (int32_t)crc32c(body, sizeof body));
    check(writer_slice(&out));
    writer_close(&out);
    return 0;
}
