#include "controller/balancer/settings.h"

#include <string.h>

#include "proto/config/topic_configs.h"

static enum balancer_mode mode_of(const struct meta_image *image)
{
    struct config_value value;
    cluster_config_value(image, cluster_config_find(slice_of_text(BALANCER_MODE)), &value);
    if (strcmp(value.text, "on") == 0) return BALANCER_MODE_ON;
    return strcmp(value.text, "propose") == 0 ? BALANCER_MODE_PROPOSE : BALANCER_MODE_OFF;
}

struct balancer_settings balancer_settings_of(const struct meta_image *image)
{
    return (struct balancer_settings){
        .mode = mode_of(image),
        .is_paused = cluster_config_number(image, BALANCER_PAUSED),
        .is_applying = cluster_config_number(image, BALANCER_APPLY) > 0,
        .rate = balancer_rate(image),
        .heal_delay_ms = cluster_config_number(image, BALANCER_HEAL_DELAY),
        .interval_ms = cluster_config_number(image, BALANCER_INTERVAL),
        .moves_max = cluster_config_number(image, BALANCER_MOVES_MAX),
        .disk_percentage_max = cluster_config_number(image, BALANCER_DISK_MAX),
        .tolerance_percentage = cluster_config_number(image, BALANCER_TOLERANCE),
        .user_hold_ms = cluster_config_number(image, BALANCER_USER_HOLD),
    };
}
