/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_TABLES_H
#define PL_DAEMON_PROXY_TABLES_H

#include "daemon/proxy/proxy.h"

/**
 * The origin's tables, as far as reads have used them. With --origin-line they come from DESCRIBE and have the origin's ids.
 * Otherwise they come from DescribeTable, and have only names, keys, indexes and ids of the cache's own.
 *
 * A table is *current* until it is altered or dropped. Only a current table is used for reads. One that is not stays known,
 * so that writes find the entries to invalidate. Without --origin-line, a table in use is also read again every minute.
 */

/** All known tables, newest version. Good until the next call of one of these three functions on that thread. */
const struct pl_tables *pl_proxy_tables(struct pl_proxy_thread *thread);

/** Those of them that are current. NULL: none is. */
const struct pl_tables *pl_proxy_current_tables(struct pl_proxy_thread *thread);

/** NULL: the table is unknown, or not current. It is one of pl_proxy_tables(). */
struct pl_table *pl_proxy_table(struct pl_proxy_thread *thread, struct pl_bytes name);

/**
 * Ask the origin for a table, and then run `task` on this thread, whatever the result. Concurrent requests share one question.
 * False: `task` will not run, because a question for this table has failed within the last second, or none can be sent now.
 * The request is then passed through.
 */
bool pl_proxy_tables_load(struct pl_proxy_thread *thread, struct pl_bytes name, struct pl_proxy_task *task);

/** After pl_proxy_tables_load(): has the origin said that there is no such table? */
bool pl_proxy_table_is_missing(const struct pl_proxy_thread *thread, struct pl_bytes name);

/** A request does not fit the table. Read it again in the background, at most once a second. */
void pl_proxy_tables_doubt(struct pl_proxy_thread *thread, const struct pl_table *table);

/** From any thread: the table has or may have changed, so it is current no longer. An empty name stands for all. */
void pl_proxy_tables_expire(struct pl_proxy *proxy, struct pl_bytes name);

/** From any thread: another database has become the origin, and may use the same ids. The caller voids all entries afterwards. */
void pl_proxy_tables_forget(struct pl_proxy *proxy);

/* --- for proxy.c --- */

struct pl_proxy_tables *pl_proxy_tables_new(void); /* NULL: no memory */
void pl_proxy_tables_free(struct pl_proxy_tables *tables);

int pl_proxy_tables_attach(struct pl_proxy_thread *thread); /* PL_ENOMEM */
void pl_proxy_tables_close(struct pl_proxy_thread *thread); /* holds the thread while it closes */
void pl_proxy_tables_detach(struct pl_proxy_thread *thread);

#endif
