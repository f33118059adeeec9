/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_LIST_H
#define PL_BASE_LIST_H

#include <stdbool.h>

/** A circular, doubly linked list. The same struct is its head, and a member of each element. Neither may move. */
struct pl_list {
    struct pl_list *next, *previous;
};

static inline void pl_list_init(struct pl_list *list)
{
    list->next = list->previous = list;
}

/** For an element: true if it is in no list. */
static inline bool pl_list_is_empty(const struct pl_list *list)
{
    return list->next == list;
}

static inline void pl_list_append(struct pl_list *list, struct pl_list *element)
{
    *element = (struct pl_list){ .next = list, .previous = list->previous };
    list->previous->next = element;
    list->previous = element;
}

/** A second call does nothing. */
static inline void pl_list_remove(struct pl_list *element)
{
    element->previous->next = element->next;
    element->next->previous = element->previous;
    pl_list_init(element);
}

/** Move all elements of `from` to the end of `list`. */
static inline void pl_list_append_all(struct pl_list *list, struct pl_list *from)
{
    if (pl_list_is_empty(from))
        return;
    from->next->previous = list->previous;
    from->previous->next = list;
    list->previous->next = from->next;
    list->previous = from->previous;
    pl_list_init(from);
}

/** The body may remove the element `at`, but no other. */
#define PL_LIST_EACH(at, list)                                                                               \
    for (struct pl_list * (at) = (list)->next, *at##_next = (at)->next; (at) != (list);                      \
         (at) = at##_next, at##_next = (at)->next)

#endif
