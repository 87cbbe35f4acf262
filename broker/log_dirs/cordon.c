#include "broker/log_dirs/cordon.h"

#include <stdio.h>

#include "proto/config/config.h"
#include "proto/config/topic_configs.h"

_Static_assert(BROKER_DIRS_MAX < 32, "a set has a bit for each");

static uint32_t named_by(const struct broker_options *o, struct slice path)
{
    if (slice_equal(path, slice_of_text("*"))) return (1u << o->log_dir_count) - 1;

    while (path.size > 1 && path.data[path.size - 1] == '/') path.size--;
    for (uint32_t i = 0; i < o->log_dir_count; i++) {
        if (slice_equal(path, config_trim(slice_of_text(o->log_dirs[i])))) return 1u << i;
    }
    return 0;
}

uint32_t cordon_parse(const struct broker_options *o, const char *value, struct slice *unknown)
{
    uint32_t dirs = 0;
    *unknown = (struct slice){0};
    for (struct slice path; config_next_word(&value, &path);) {
        uint32_t named = named_by(o, path);
        if (named == 0 && unknown->size == 0) *unknown = path;
        dirs |= named;
    }
    return dirs;
}

uint32_t cordon_in_force(const struct broker_options *o, const struct meta_image *image)
{
    char id[16];
    struct slice unknown;
    (void)snprintf(id, sizeof id, "%d", o->id);
    const char *value = meta_config_find(image, CONFIG_RESOURCE_BROKER, id, BROKER_CORDONED);
    return value != NULL ? cordon_parse(o, value, &unknown) : o->cordoned_dirs;
}
