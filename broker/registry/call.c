#include "broker/registry/call.h"

#include <stdarg.h>
#include <stdio.h>

#include "schemas/base/json_tree.h"

void registry_refuse(struct registry_decision *d, int status, int code, const char *format, ...)
{
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);

    registry_decision_close(d);
    *d = (struct registry_decision){
        .status = status, .is_json = true, .body = writer_with(8 * sizeof text)};
    write_format(&d->body, "{\"error_code\":%d,\"message\":", code);
    json_tree_write_string(&d->body, slice_of_text(text));
    write_text(&d->body, "}");
}
