/* jks_sample.h -- a JKS store that keytool has written, for tests only. It has the key of
 * CN=client, its certificate, which is valid from 2020 to 2120, and that of its CA. */
#ifndef TESTS_UNIT_SECURITY_CLI_JKS_SAMPLE_H
#define TESTS_UNIT_SECURITY_CLI_JKS_SAMPLE_H

#include "common/base/check.h"
#include "common/crypto/crypto.h"

static inline struct slice jks_sample(void)
{
    static const char TEXT[] =
        "/u3+7QAAAAIAAAABAAAAAQABYwAAAaLByFXNAAAAyDCBxTAOBgorBgEEASoCEQEBBQAEgbIuvQHJJPfP5/h9BRZs"
        "4a1qfqlG1yAakzbtfuRgfScCdsclzzibkCb18ukDPhriUGWMDWhMdAxy+xsF2BUaUO4Jt22gIVQn4aiVQ95RsRf4"
        "kcW+Jeqwbk6McY+3M6UMsyywg7WZZVDe9QQU/dMpf999c8Q6s/JgDgV/IUWfz9XXoc+DVKMVJXDMrFNIMjAbNuaV"
        "TV8HOJ3hktGz3tLB8USRHTc9hNiZn03uOqCiS+CVDrOdAAAAAgAFWC41MDkAAAEeMIIBGjCBwQIUIC/YwDJH+Z/L"
        "9GBJkBBXO11nZeIwCgYIKoZIzj0EAwIwDTELMAkGA1UEAwwCY2EwIBcNMjAwMTAxMDAwMDAwWhgPMjEyMDAxMDEw"
        "MDAwMDBaMBExDzANBgNVBAMMBmNsaWVudDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABDZOsIOD633RH2F3KuRa"
        "oaSsdvYkqAS7S/gURxTCv7sIY9Uf5qpjP2kd0DoOcvj7zfTbho/Yhh2C34sLjzOWKVowCgYIKoZIzj0EAwIDSAAw"
        "RQIgDDjvlP3euIXPmLmU6r2Gj6fwhnhUD4/v1Em4J1IMzKcCIQDBrAoNMPr68CjHbksDzj/GQd4HdCsgb2nssHLN"
        "HoQ99AAFWC41MDkAAAF1MIIBcTCCARegAwIBAgIUEFkSTk7qm0IwfjC3Lvhxn7XpbcMwCgYIKoZIzj0EAwIwDTEL"
        "MAkGA1UEAwwCY2EwIBcNMjYxMjI5MTIyOTI2WhgPMjEyNjEyMDUxMjI5MjZaMA0xCzAJBgNVBAMMAmNhMFkwEwYH"
        "KoZIzj0CAQYIKoZIzj0DAQcDQgAExf2jroDs++8Psx8+QfM05obRc7l2h6yhWD8OLfQVQEXfvVfKYl8tjKoHvcqi"
        "2j31lfeFHHlvjMPSoiHzT8KC/aNTMFEwHQYDVR0OBBYEFPt5AtUhhHY4VBnwHj6Lecjx9T0EMB8GA1UdIwQYMBaA"
        "FPt5AtUhhHY4VBnwHj6Lecjx9T0EMA8GA1UdEwEB/wQFMAMBAf8wCgYIKoZIzj0EAwIDSAAwRQIgeqcuyTd5nH5Y"
        "zGb24KLrQFcJeMPiXs1i8a+H2qXfkVkCIQD4ZrrWgHzBTLKCy0rzYDC4dlU9aG5KGlm+bdn9vA+PfmMt+gLZecn7"
        "PZzYoMqb3MCVzXvv";
    static uint8_t bytes[sizeof TEXT];
    static size_t size;
    CHECK(size > 0 ||
          base64_decode(BASE64_STANDARD, slice_of_text(TEXT), bytes, sizeof bytes, &size));
    return slice_of(bytes, size);
}

#endif
