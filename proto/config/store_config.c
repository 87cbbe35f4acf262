#include "proto/config/store_config.h"

struct store_options store_config_read(const struct server_config *c, char *const *environment)
{
    return (struct store_options){
        .url = config_text(c, STORE_KEY_URL),
        .endpoint = config_text(c, "remote.log.storage.s3.endpoint"),
        .region = config_text(c, "remote.log.storage.s3.region"),
        .addressing = config_text(c, "remote.log.storage.s3.addressing"),
        .encryption = config_text(c, "remote.log.storage.s3.encryption"),
        .kms_key = config_text(c, "remote.log.storage.s3.kms.key.id"),
        .proxy = config_text(c, "remote.log.storage.s3.proxy"),
        .truststore = config_text(c, "remote.log.storage.s3.truststore.location"),
        .credentials = config_text(c, "remote.log.storage.s3.credentials"),
        .access_key_id = config_text(c, "remote.log.storage.s3.access.key.id"),
        .secret_key = config_text(c, "remote.log.storage.s3.secret.access.key"),
        .timeout_ms = config_u32_of(c, "remote.log.storage.s3.timeout.ms"),
        .environment = environment,
    };
}
