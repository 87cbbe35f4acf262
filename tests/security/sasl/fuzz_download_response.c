/* An HTTP response gives the same result in one piece and byte by byte, within the size limit. */
#include "common/crypto/download_response.h"
#include "tests/security/sasl/edits.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void decode(struct slice input)
{
    struct download_response one = {.body = writer_with(20)};
    struct download_response many = {.body = writer_with(20)};
    download_response_on_bytes(&one, input);
    for (size_t i = 0; i < input.size; i++)
        download_response_on_bytes(&many, slice_of(input.data + i, 1));
    download_response_on_end(&one);
    download_response_on_end(&many);
    CHECK(one.state >= DOWNLOAD_DONE);
    CHECK(one.state == many.state);
    CHECK(is_printable(one.cause));
    CHECK(IMPLIES(one.state == DOWNLOAD_DONE,
                  slice_equal(writer_slice(&one.body), writer_slice(&many.body))));
    writer_close(&one.body);
    writer_close(&many.body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const VALID[] = {
        "HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\nhello world",
        "HTTP/1.1 200\r\nTransfer-Encoding: chunked\r\n\r\n1;a\r\nh\r\n2\r\nhi\r\n0\r\n\r\n",
        "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.0 200 OK\r\n\r\n01234567890123456789",
    };
    struct prng p = prng_from_bytes(data, size);
    decode(slice_of(data, size));
    decode(edited(&p, slice_of_text(VALID[size % 3])));
    return 0;
}
