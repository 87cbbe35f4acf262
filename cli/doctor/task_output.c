/* The functions of tasks.h that handle the output of a task. */
#include <stdio.h>
#include <string.h>

#include "cli/doctor/tasks.h"
#include "common/base/check.h"

void task_close(struct task *t)
{
    CHECK(t->pid == 0);
    writer_close(&t->output);
    writer_close(&t->errors);
}

void task_emit(json_t *object)
{
    json_print(object);
    (void)fflush(stdout);
    json_decref(object);
}

json_t *task_result(const struct task *t)
{
    json_t *result = json_object();
    struct slice rest = writer_slice(&t->output);
    for (const uint8_t *end; rest.size > 0 && (end = memchr(rest.data, '\n', rest.size)) != NULL;) {
        size_t size = (size_t)(end + 1 - rest.data);
        json_t *line = json_loadb((const char *)rest.data, size, JSON_ALLOW_NUL, NULL);
        (void)json_object_update(result, line);
        json_decref(line);
        rest = slice_of(end + 1, rest.size - size);
    }
    return result;
}
