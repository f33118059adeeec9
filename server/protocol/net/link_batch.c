/* SPDX-License-Identifier: MIT */
#include "protocol/net/link_batch.h"

#include <errno.h>
#include <liburing.h>
#include <stdlib.h>
#include <sys/socket.h>

enum {
    /* libuv polls again while it gets 1,024 events, and an unread socket is reported each time. So stay below that. */
    WAITING_MAX = 512,
    /* The padding keeps the buffers' first bytes in different sets of the processor's cache. */
    BUFFER_STRIDE_BYTES = PL_LINK_READ_BYTES + 5 * 64,
};

struct pl_link_batch {
    const struct pl_logger *logger;
    struct pl_link *waiting[WAITING_MAX];
    size_t waiting_count;
    size_t read_count; /* the first of the waiting links, which have been read */

    bool has_uring;
    struct io_uring uring;
    size_t links_min;
    char *buffers; /* one for each read of a batch. They outlive a failed io_uring */
};

/** One read or send. */
struct transfer {
    struct pl_link *link;
    char *bytes;
    size_t len;
    bool is_done; /* false: it is left to a plain system call */
    int result;   /* a count of bytes, or a negative errno */
};

struct pl_link_batch *pl_link_batch_new(const struct pl_logger *logger)
{
    struct pl_link_batch *batch = calloc(1, sizeof *batch);

    if (batch != NULL)
        batch->logger = logger;
    return batch;
}

static void close_uring(struct pl_link_batch *batch)
{
    if (batch->has_uring)
        io_uring_queue_exit(&batch->uring);
    batch->has_uring = false;
}

void pl_link_batch_free(struct pl_link_batch *batch)
{
    if (batch == NULL)
        return;
    close_uring(batch);
    free(batch->buffers);
    free(batch);
}

/* --- io_uring --- */

/* The flags need Linux 6.1. They also keep the kernel from interrupting this thread for completions. */
int pl_link_batch_open_uring(struct pl_link_batch *batch, size_t links_min)
{
    int rc = io_uring_queue_init(PL_LINK_BATCH_SIZE, &batch->uring,
                                 IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN);

    if (rc < 0)
        return -rc;
    batch->has_uring = true;
    batch->links_min = links_min;
    batch->buffers = malloc((size_t)PL_LINK_BATCH_SIZE * BUFFER_STRIDE_BYTES);
    /* A filter may allow the set-up, and refuse only the call that submits. */
    rc = batch->buffers == NULL ? -ENOMEM : io_uring_get_events(&batch->uring);
    if (rc < 0)
        close_uring(batch);
    return rc < 0 ? -rc : 0;
}

bool pl_link_batch_has_uring(const struct pl_link_batch *batch)
{
    return batch->has_uring;
}

static bool is_connected(const struct pl_link *link)
{
    struct sockaddr_storage peer;

    return getpeername(pl_link_socket(link), (struct sockaddr *)&peer, &(socklen_t){ sizeof peer }) == 0;
}

/*
 * True if io_uring has refused the transfer, so that no byte has moved. A connection that times out can end with one of
 * the same errors, because Linux then reports the last error of its route.
 */
static bool is_refused(const struct transfer *transfer)
{
    int error = -transfer->result;

    return (error == EPERM || error == EACCES || error == EINVAL || error == EOPNOTSUPP || error == ENOSYS ||
            error == ECANCELED) &&
           is_connected(transfer->link);
}

/*
 * Take the results of the first `count` transfers, which the kernel has accepted. Returns 0, or a negative errno.
 * If a result cannot be had, bytes may have moved, so that connection must end.
 */
static int collect(struct io_uring *uring, struct transfer *transfers, int count)
{
    int failure = 0;

    for (int i = 0; i < count; i++) {
        transfers[i].is_done = true;
        transfers[i].result = -EIO;
    }
    while (count > 0) {
        struct io_uring_cqe *completion;
        struct transfer *transfer;
        int rc = io_uring_wait_cqe(uring, &completion);

        if (rc == -EINTR)
            continue;
        if (rc < 0)
            return rc;
        transfer = io_uring_cqe_get_data(completion);
        transfer->result = completion->res;
        transfer->is_done = !is_refused(transfer);
        if (!transfer->is_done)
            failure = transfer->result;
        io_uring_cqe_seen(uring, completion);
        count--;
    }
    return failure;
}

/* With MSG_DONTWAIT, each transfer ends within the call that submits it. */
static void submit(struct pl_link_batch *batch, struct transfer *transfers, size_t count, bool is_send)
{
    int submitted, rc;

    if (!batch->has_uring || count == 0 || count < batch->links_min)
        return;
    for (struct transfer *t = transfers; t < transfers + count; t++) {
        struct io_uring_sqe *entry = io_uring_get_sqe(&batch->uring);

        PL_ASSERT(entry != NULL); /* the queue was empty */
        if (is_send)
            io_uring_prep_send(entry, pl_link_socket(t->link), t->bytes, t->len, MSG_DONTWAIT | MSG_NOSIGNAL);
        else
            io_uring_prep_recv(entry, pl_link_socket(t->link), t->bytes, t->len, MSG_DONTWAIT);
        io_uring_sqe_set_data(entry, t);
    }
    submitted = io_uring_submit(&batch->uring);
    rc = submitted < 0 ? submitted : collect(&batch->uring, transfers, submitted);
    if (rc == 0 && (size_t)submitted == count)
        return;
    /* Closing also discards the entries that the kernel has not taken. */
    close_uring(batch);
    pl_log(batch->logger, PL_LOG_WARN, "stopped using io_uring",
           "%s. This I/O thread now uses plain system calls", strerror(rc != 0 ? -rc : EAGAIN));
}

/* --- reading --- */

bool pl_link_batch_add(struct pl_link_batch *batch, struct pl_link *link)
{
    if (link->is_batched)
        return true;
    if (batch->waiting_count == WAITING_MAX)
        return false;
    link->is_batched = true;
    batch->waiting[batch->waiting_count++] = link;
    return true;
}

/* A link may have stopped reading, or begun to close, since it was added. */
static size_t take_waiting(struct pl_link_batch *batch, struct transfer *reads)
{
    size_t count = 0;

    while (count < PL_LINK_BATCH_SIZE && batch->read_count < batch->waiting_count) {
        struct pl_link *link = batch->waiting[batch->read_count++];
        char *buffer = batch->has_uring ? batch->buffers + count * BUFFER_STRIDE_BYTES : NULL;

        link->is_batched = false;
        if (link->reading)
            reads[count++] = (struct transfer){ .link = link, .bytes = buffer, .len = PL_LINK_READ_BYTES };
    }
    if (batch->read_count == batch->waiting_count)
        batch->read_count = batch->waiting_count = 0;
    return count;
}

bool pl_link_batch_receive(struct pl_link_batch *batch)
{
    struct transfer reads[PL_LINK_BATCH_SIZE];
    size_t count = take_waiting(batch, reads);

    submit(batch, reads, count, false);
    for (struct transfer *t = reads; t < reads + count; t++) {
        if (t->is_done)
            pl_link_end_read(t->link, t->bytes, t->result);
        if (!t->is_done || t->result == PL_LINK_READ_BYTES)
            pl_link_read(t->link);
    }
    return batch->waiting_count > 0;
}

/* --- sending --- */

void pl_link_batch_send(struct pl_link_batch *batch, struct pl_link *const *links, size_t count)
{
    struct transfer sends[PL_LINK_BATCH_SIZE];
    size_t send_count = 0;

    PL_ASSERT(count <= PL_LINK_BATCH_SIZE);
    if (!batch->has_uring || count < batch->links_min)
        return;
    for (size_t i = 0; i < count; i++) {
        struct pl_buf *wire = pl_link_begin_send(links[i]);

        if (wire != NULL)
            sends[send_count++] =
                (struct transfer){ .link = links[i], .bytes = wire->data, .len = wire->len };
    }
    submit(batch, sends, send_count, true);
    for (struct transfer *t = sends; t < sends + send_count; t++)
        if (t->is_done)
            pl_link_end_send(t->link, t->result);
}
