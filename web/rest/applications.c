/* Only a broker refers to this table, so a controller links none of its functions. */
#include "web/rest/rest.h"

const struct web_applications WEB_APPLICATIONS = {.on_registry = rest_on_registry,
                                                  .on_proxy = rest_on_proxy,
                                                  .open_schema = resolved_open,
                                                  .close_schema = resolved_close};
