/* name_list.h -- names in their order, with an index to search them. Pure: any thread. */
#ifndef SCHEMAS_AVRO_NAME_LIST_H
#define SCHEMAS_AVRO_NAME_LIST_H

#include "schemas/base/region.h"

#define NAME_LIST_NONE UINT32_MAX

struct name_list {
    uint32_t count;
    struct slice *items;
    uint32_t *sorted; /* The indexes of `items`, by name and then by index. */
};

/* The caller sets the items, and then sorts the list. */
struct name_list name_list_with(struct region *region, uint32_t count);

/* Returns the index of an item that repeats an earlier one, or NAME_LIST_NONE. */
uint32_t name_list_sort(struct name_list *list);

/* Sorts the list, and keeps only the first of equal items. */
void name_list_sort_distinct(struct name_list *list);

/* Returns the index of the first item with this name, or NAME_LIST_NONE. */
uint32_t name_list_find(const struct name_list *list, struct slice name);

/* Returns the number of items that sort before this name. */
uint32_t name_list_rank(const struct name_list *list, struct slice name);

#endif
