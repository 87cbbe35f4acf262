#include <criterion/criterion.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "common/base/prng.h"
#include "common/crypto/crypto.h"
#include "common/crypto/seal.h"

#define TEXT slice_of_text

static const char *hex_of(const uint8_t *bytes, size_t size)
{
    static char text[129];
    for (size_t i = 0; i < size; i++) (void)snprintf(text + 2 * i, 3, "%02x", bytes[i]);
    return text;
}

/* FIPS 180, RFC 4231 (case 2) and RFC 7914 (section 11): the first 16 bytes. */
Test(crypto, hashes_match_the_published_vectors)
{
    uint8_t out[CRYPTO_HASH_MAX];
    crypto_digest(CRYPTO_SHA_256, TEXT("abc"), out);
    cr_expect_str_eq(hex_of(out, 16), "ba7816bf8f01cfea414140de5dae2223");
    crypto_digest(CRYPTO_SHA_512, TEXT("abc"), out);
    cr_expect_str_eq(hex_of(out, 16), "ddaf35a193617abacc417349ae204131");
    crypto_hmac(CRYPTO_SHA_256, TEXT("Jefe"), TEXT("what do ya want for nothing?"), out);
    cr_expect_str_eq(hex_of(out, 16), "5bdcc146bf60754e6a042426089575c7");
    crypto_hmac(CRYPTO_SHA_512, TEXT("Jefe"), TEXT("what do ya want for nothing?"), out);
    cr_expect_str_eq(hex_of(out, 16), "164b7a7bfcf819e2e395fbe73b56e0a3");
    crypto_pbkdf2(CRYPTO_SHA_256, TEXT("passwd"), TEXT("salt"), 1, out);
    cr_expect_str_eq(hex_of(out, 16), "55ac046e56e3089fec1691c22544b605");
}

/* Test case 14 of the specification of GCM. */
Test(crypto, encryption_matches_the_published_vector_and_detects_changes)
{
    uint8_t zeros[SEAL_KEY_SIZE] = {0}, sealed[16 + SEAL_TAG_SIZE], plain[16];
    struct seal seal = {.key = zeros, .nonce = zeros};
    seal_encrypt(&seal, slice_of(zeros, 16), sealed);
    cr_expect_str_eq(hex_of(sealed, sizeof sealed),
                     "cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919");
    cr_expect(seal_decrypt(&seal, slice_of(sealed, sizeof sealed), plain));
    cr_expect_arr_eq(plain, zeros, sizeof plain);
    cr_expect_not(seal_decrypt(&seal, slice_of(sealed, SEAL_TAG_SIZE - 1), plain));
    seal.associated = TEXT("a");
    cr_expect_not(seal_decrypt(&seal, slice_of(sealed, sizeof sealed), plain));
}

Test(crypto, an_absent_slice_is_an_empty_one)
{
    struct slice absent = {0};
    uint8_t out[CRYPTO_HASH_MAX];
    crypto_hmac(CRYPTO_SHA_256, absent, absent, out);
    cr_expect_str_eq(hex_of(out, 16), "b613679a0814d9ec772f95d778c35fc5");
    crypto_pbkdf2(CRYPTO_SHA_256, absent, absent, 1, out);
    cr_expect(crypto_equal(absent, TEXT("")));
    cr_expect_not(crypto_equal(TEXT("a"), TEXT("ab")));
    cr_expect_not(crypto_equal(TEXT("ab"), TEXT("ac")));
}

Test(crypto, base64_agrees_with_openssl_and_decodes_what_it_encodes)
{
    struct prng p = prng_from_seed(1);
    for (size_t round = 0; round < 2000; round++) {
        uint8_t bytes[40], back[40];
        char text[BASE64_TEXT_SIZE(40)], expected[BASE64_TEXT_SIZE(40)];
        size_t size = round % 41, got;
        for (size_t i = 0; i < size; i++) bytes[i] = prng_next(&p);
        EVP_EncodeBlock((uint8_t *)expected, bytes, size);
        for (enum base64_alphabet a = BASE64_STANDARD; a <= BASE64_URL; a++) {
            base64_encode(a, slice_of(bytes, size), text);
            cr_assert(a == BASE64_URL ? !strpbrk(text, "+/=") : strcmp(text, expected) == 0);
            cr_assert(base64_decode(a, TEXT(text), back, size, &got));
            cr_assert(slice_equal(slice_of(back, got), slice_of(bytes, size)));
            cr_assert(size == 0 || !base64_decode(a, TEXT(text), back, size - 1, &got));
        }
    }
}

Test(crypto, malformed_base64_is_refused)
{
    const char *cases[] = {
        "Z", "Zg=", "Z===", "====", "Zh==", "Zg==Zg==", "Zm 9", "Zm9v\n", "Zm-_"};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t out[16];
        size_t size;
        cr_expect_not(base64_decode(BASE64_STANDARD, TEXT(cases[i]), out, sizeof out, &size), "%s",
                      cases[i]);
    }
}
