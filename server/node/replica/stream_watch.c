/* SPDX-License-Identifier: MIT */
#include "node/replica/stream_watch.h"

#include "node/replica/attachment.h"

#include <stdlib.h>

struct pl_stream_watch_group {
    struct pl_watch watch;
    struct pl_attachment *attachment;
    uint32_t stream_id;
    struct pl_stream_watch *first;

    /* When the members were last called. The replica is only compared, and NULL before the first call. */
    const struct pl_replica *replica;
    uint32_t news;
};

static void notified(struct pl_watch *watch)
{
    struct pl_stream_watch_group *group = pl_container_of(watch, struct pl_stream_watch_group, watch);
    struct pl_replica *replica = pl_attachment_replica(group->attachment);
    uint32_t news = replica == NULL ? 0 : pl_replica_stream_news(replica, group->stream_id);

    if (group->stream_id != 0 && replica != NULL && replica == group->replica && news == group->news)
        return;
    group->replica = replica;
    group->news = news;
    for (struct pl_stream_watch *member = group->first, *next; member != NULL; member = next) {
        next = member->next; /* it may leave, and the last one frees the group */
        member->notified(member);
    }
}

/* NULL: no memory. */
static struct pl_stream_watch_group *find_or_add_group(struct pl_attachment *attachment, uint32_t stream_id)
{
    struct pl_stream_watch_group *group;

    for (struct pl_watch *watch = pl_attachment_watches(attachment); watch != NULL; watch = watch->next) {
        if (watch->notified != notified)
            continue;
        group = pl_container_of(watch, struct pl_stream_watch_group, watch);
        if (group->stream_id == stream_id)
            return group;
    }
    group = malloc(sizeof *group);
    if (group == NULL)
        return NULL;
    *group = (struct pl_stream_watch_group){ .watch.notified = notified,
                                             .attachment = attachment,
                                             .stream_id = stream_id };
    pl_attachment_watch(attachment, &group->watch);
    return group;
}

int pl_stream_watch_add(struct pl_attachment *attachment, uint32_t stream_id, struct pl_stream_watch *watch)
{
    struct pl_stream_watch_group *group = find_or_add_group(attachment, stream_id);

    if (group == NULL)
        return PL_ENOMEM;
    watch->group = group;
    watch->previous = NULL;
    watch->next = group->first;
    if (watch->next != NULL)
        watch->next->previous = watch;
    group->first = watch;
    return 0;
}

void pl_stream_watch_remove(struct pl_stream_watch *watch)
{
    struct pl_stream_watch_group *group = watch->group;

    if (watch->previous != NULL)
        watch->previous->next = watch->next;
    else
        group->first = watch->next;
    if (watch->next != NULL)
        watch->next->previous = watch->previous;
    if (group->first != NULL)
        return;
    pl_attachment_unwatch(group->attachment, &group->watch);
    free(group);
}
