#include "cli/base/partition_name.h"

#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"

/* Returns the separator before the number. NULL: the text is not a partition. */
static char *find_separator(char *text, int32_t *partition)
{
    char *at = strpbrk(text, "/:");
    if (at == NULL) at = strrchr(text, '-');
    if (at == NULL || at == text) return NULL;
    if (*at == '-' && (at[1] < '0' || at[1] > '9')) return NULL;

    int64_t number = 0;
    char *digits = copy_text(at + 1);
    bool is_number = number_of(trim(digits), 0, INT32_MAX, &number);
    free(digits);
    if (is_number) *partition = (int32_t)number;
    return is_number ? at : NULL;
}

bool partition_name_cut(char *text, int32_t *partition)
{
    char *at = find_separator(text, partition);
    if (at != NULL) *at = 0;
    return at != NULL;
}

char *partition_name_operand(const char *topic, int64_t partition, struct topic_lookup topics)
{
    char *text = format_text("%s-%lld", topic, (long long)partition);
    if (topics.partition_count(topics.context, text) != 0) text[strlen(topic)] = '/';
    return text;
}

bool partition_name_resolve(char *text, struct topic_lookup topics, int32_t *partition)
{
    int32_t number = 0;
    char *at = find_separator(text, &number);
    if (at == NULL) return false;
    if (*at != '-') return partition_name_cut(text, partition);

    int32_t whole_count = topics.partition_count(topics.context, text);
    if (whole_count < 0) return false;

    *at = 0;
    int32_t count = topics.partition_count(topics.context, text);
    if (whole_count == 0 && count > 0) {
        *partition = number;
        return true;
    }
    *at = '-';
    if (number < count)
        fail("warning: %s is read as the topic of that name; for the partition, write %.*s/%d",
             text, (int)(at - text), text, number);
    return false;
}
