/* Any JSON may be the facts of the checks, and any text may be redacted. */
#include "cli/doctor/checks.h"
#include "cli/doctor/redact.h"
#include "common/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct writer out = writer_with(size * 16 + 64);
    redact_text(slice_of(data, size), NULL, &out);
    CHECK(writer_ok(&out));
    writer_close(&out);

    struct report r = {0};
    json_t *facts = json_loadb((const char *)data, size, 0, NULL);
    checks_run(&r, facts);
    report_close(&r);
    json_decref(facts);
    return 0;
}
