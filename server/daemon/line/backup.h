/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_BACKUP_H
#define PL_DAEMON_LINE_BACKUP_H

#include "base/bytes.h"

struct pl_connection;

/**
 * Sends the reply to BACKUP; the connection's later requests wait until it has ended. A row is read only while the
 * client takes what it was sent. A client that stalls is disconnected like any other, which frees the snapshot.
 */
struct pl_backup_sender;

/** On failure nothing has begun, and nothing was written. */
int pl_backup_sender_begin(struct pl_connection *c, struct pl_bytes tag, struct pl_bytes table);

/** Output was sent, or the client has disconnected. May free the sender. */
void pl_backup_sender_resume(struct pl_backup_sender *sender);

#endif
