/* settings.h -- the balancer's cluster settings, as of one image. Pure. */
#ifndef CONTROLLER_BALANCER_SETTINGS_H
#define CONTROLLER_BALANCER_SETTINGS_H

#include "proto/meta/meta.h"

enum balancer_mode { BALANCER_MODE_OFF, BALANCER_MODE_PROPOSE, BALANCER_MODE_ON };

/* It has no padding, so memcmp() compares two. */
struct balancer_settings {
    int64_t mode;
    int64_t is_paused;
    int64_t is_applying;
    int64_t rate;
    int64_t heal_delay_ms; /* -1: never. */
    int64_t interval_ms;
    int64_t moves_max;
    int64_t disk_percentage_max;
    int64_t tolerance_percentage;
    int64_t user_hold_ms;
};

struct balancer_settings balancer_settings_of(const struct meta_image *image);

#endif
