#include "broker/metrics/names.h"

static const struct metric ROWS[] = {BROKER_METRICS(METRIC_ROW)};

const struct metric_table BROKER_METRIC_TABLE = {"jackdaw_broker_", ROWS,
                                                 sizeof ROWS / sizeof ROWS[0]};
