/* SPDX-License-Identifier: MIT */
#include "daemon/line/backup.h"

#include "daemon/backup/barrier.h"
#include "daemon/backup/remote_backup.h"
#include "daemon/backup/ring_snapshot.h"
#include "daemon/line/connection.h"

#include <stdlib.h>
#include <time.h>

struct pl_backup_sender {
    struct pl_connection *connection;
    struct pl_node_backup *backup; /* only one of these three is not NULL */
    struct pl_remote_backup *remote;
    struct pl_ring_snapshot *snapshot;
    struct pl_buf tag, table;
    uint64_t row_count;
    struct pl_barrier barrier;
    bool reading; /* a worker has the backup, or the barrier is awaited */
};

static void free_sender(struct pl_backup_sender *sender)
{
    pl_node_backup_close(sender->backup);
    pl_remote_backup_close(sender->remote);
    pl_ring_snapshot_close(sender->snapshot);
    pl_buf_deinit(&sender->table);
    pl_buf_deinit(&sender->tag);
    free(sender);
}

/* May free the connection. */
static void end(struct pl_backup_sender *sender, int rc, const struct pl_reason *why)
{
    struct pl_client *client = &sender->connection->client;
    char json[48];

    if (pl_client_is_open(client)) {
        snprintf(json, sizeof json, "{\"count\":%llu}", (unsigned long long)sender->row_count);
        if (rc == 0)
            pl_line_write_end_of(pl_client_out(client), pl_buf_view(&sender->tag), pl_str(json));
        else
            pl_line_write_error(pl_client_out(client), pl_buf_view(&sender->tag), rc, why);
        pl_client_mark_dirty(client);
        pl_client_defer(client);
    }
    sender->connection->backup = NULL;
    free_sender(sender);
    pl_client_release(client);
}

static void send_row(void *state, const struct pl_node_backup_row *row);

static int open_snapshot(struct pl_backup_sender *sender)
{
    struct pl_client *client = &sender->connection->client;

    return pl_ring_snapshot_open(client->loop, &client->link, pl_buf_view(&sender->table), send_row, sender,
                                 &sender->snapshot);
}

/* The data has spread, and this node did not know it yet. */
static void turn_to_groups(struct pl_backup_sender *sender)
{
    int rc = open_snapshot(sender);

    if (rc != 0) {
        end(sender, rc, NULL);
        return;
    }
    pl_node_backup_close(sender->backup);
    pl_remote_backup_close(sender->remote);
    sender->backup = NULL;
    sender->remote = NULL;
    pl_backup_sender_resume(sender);
}

static void send_row(void *state, const struct pl_node_backup_row *row)
{
    struct pl_backup_sender *sender = state;
    struct pl_client *client = &sender->connection->client;

    sender->reading = false;
    pl_client_heard(client);
    if (row->rc == PL_EMOVED && sender->row_count == 0 && sender->snapshot == NULL) {
        turn_to_groups(sender);
        return;
    }
    if (row->rc != 0 || !pl_client_is_open(client)) {
        end(sender, row->rc, &row->why);
        return;
    }
    pl_line_write_row_of(pl_client_out(client), pl_buf_view(&sender->tag), pl_buf_view(&row->json));
    sender->row_count++;
    pl_client_mark_dirty(client);
    if (row->last && sender->table.len == 0)
        atomic_store(&client->loop->backup_sent_s, time(NULL));
    if (row->last)
        end(sender, 0, NULL);
}

static void caught_up(struct pl_barrier *barrier, int rc, const struct pl_reason *why)
{
    struct pl_backup_sender *sender = pl_container_of(barrier, struct pl_backup_sender, barrier);

    sender->reading = false;
    if (rc != 0) {
        end(sender, rc, why);
        return;
    }
    pl_node_backup_allow_follower(sender->backup);
    pl_backup_sender_resume(sender);
}

int pl_backup_sender_begin(struct pl_connection *c, struct pl_bytes tag, struct pl_bytes table)
{
    struct pl_backup_sender *sender = calloc(1, sizeof *sender);
    struct pl_loop *loop = c->client.loop;
    bool is_remote = pl_role_is_ring(loop->role) && !pl_role_is_whole(loop->role);
    int rc;

    if (sender == NULL)
        return PL_ENOMEM;
    sender->connection = c;
    pl_buf_append_bytes(&sender->tag, tag);
    pl_buf_append_bytes(&sender->table, table);
    rc = pl_buf_status(&sender->tag) != 0 ? PL_ENOMEM : pl_buf_status(&sender->table);
    if (rc == 0 && pl_ring_snapshot_is_needed(loop))
        rc = open_snapshot(sender);
    else if (rc == 0 && is_remote)
        rc = pl_remote_backup_open(loop, table, send_row, sender, &sender->remote);
    else if (rc == 0)
        rc = pl_node_backup_open(loop->attachment, table, send_row, sender, &sender->backup);
    if (rc != 0) {
        free_sender(sender);
        return rc;
    }
    c->backup = sender;
    c->client.shows_life = true;
    pl_client_hold(&c->client);
    pl_client_mark_dirty(&c->client); /* each flush asks for a row */
    if (loop->role != NULL && sender->backup != NULL && !pl_node_has_newest_state(loop->options.node)) {
        sender->reading = true;
        sender->barrier.done = caught_up;
        pl_barrier_begin(&sender->barrier, &c->client);
    }
    return 0;
}

void pl_backup_sender_resume(struct pl_backup_sender *sender)
{
    struct pl_client *client = &sender->connection->client;
    bool closes = client->gone || client->loop->stopping;
    int rc;

    if (sender->reading ||
        (!closes && pl_link_unsent(&client->link) >= client->loop->options.unsent_bytes_max))
        return;
    sender->reading = true;
    if (!closes && sender->remote != NULL) {
        pl_remote_backup_read(sender->remote);
        return;
    }
    if (!closes && sender->snapshot != NULL) {
        pl_ring_snapshot_read(sender->snapshot);
        return;
    }
    rc = closes ? PL_ECLOSED : pl_node_backup_read(sender->backup);
    if (rc != 0)
        end(sender, rc, NULL);
}
