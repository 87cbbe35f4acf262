#include "schemas/avro/name_list.h"

#include <stdlib.h>

struct name_list name_list_with(struct region *region, uint32_t count)
{
    return (struct name_list){.count = count,
                              .items = region_take(region, count, sizeof(struct slice)),
                              .sorted = region_take(region, count, sizeof(uint32_t))};
}

static int compare_items(const void *a, const void *b, void *items)
{
    const struct slice *names = items;
    uint32_t i = *(const uint32_t *)a, k = *(const uint32_t *)b;
    int order = slice_compare(names[i], names[k]);
    return order != 0 ? order : (i > k) - (i < k);
}

static bool is_repeat(const struct name_list *list, uint32_t rank)
{
    return slice_equal(list->items[list->sorted[rank - 1]], list->items[list->sorted[rank]]);
}

uint32_t name_list_sort(struct name_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) list->sorted[i] = i;
    qsort_r(list->sorted, list->count, sizeof *list->sorted, compare_items, list->items);

    for (uint32_t rank = 1; rank < list->count; rank++) {
        if (is_repeat(list, rank)) return list->sorted[rank];
    }
    return NAME_LIST_NONE;
}

void name_list_sort_distinct(struct name_list *list)
{
    if (name_list_sort(list) == NAME_LIST_NONE) return;

    for (uint32_t rank = list->count - 1; rank > 0; rank--) {
        if (is_repeat(list, rank)) list->items[list->sorted[rank]] = (struct slice){0};
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->items[i].data != NULL) list->items[count++] = list->items[i];
    }
    list->count = count;
    (void)name_list_sort(list);
}

uint32_t name_list_rank(const struct name_list *list, struct slice name)
{
    uint32_t low = 0, high = list->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (slice_compare(list->items[list->sorted[middle]], name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint32_t name_list_find(const struct name_list *list, struct slice name)
{
    uint32_t rank = name_list_rank(list, name);
    bool is_found = rank < list->count && slice_equal(list->items[list->sorted[rank]], name);
    return is_found ? list->sorted[rank] : NAME_LIST_NONE;
}
