/* SPDX-License-Identifier: MIT */
#include "protocol/line/line_parser.h"

/* The arguments of RECOVERY. They always name the table, because permissions depend on the request alone. */

static int take_name(struct pl_line_parser *p, const char *what, struct pl_bytes *out)
{
    *out = pl_line_word_at(p->at, p->end);
    if (out->len == 0)
        return pl_line_expected(p, what);
    p->at = pl_line_skip_space(p->at + out->len, p->end);
    return 0;
}

static int take_integer(struct pl_line_parser *p, const char *what, int64_t least, int64_t most, int64_t *out)
{
    struct pl_bytes word = pl_line_word_at(p->at, p->end);
    int64_t number = 0;
    size_t i = 0;

    for (; i < word.len && word.data[i] >= '0' && word.data[i] <= '9' && number <= most; i++)
        number = 10 * number + (word.data[i] - '0');
    if (word.len == 0 || i < word.len || number < least || number > most)
        return pl_line_expected(p, what);
    *out = number;
    p->at = pl_line_skip_space(p->at + word.len, p->end);
    return 0;
}

static int take_backup_id(struct pl_line_parser *p, struct pl_recovery_request *asked)
{
    int64_t id = 0;
    int rc = take_integer(p, "a backup's id, as RECOVERY LIST shows it", 1, UINT32_MAX, &id);

    asked->backup_id = (uint32_t)id;
    return rc;
}

static int take_restore(struct pl_line_parser *p, struct pl_recovery_request *asked)
{
    int rc = pl_line_take_keyword(p, "AS") ? take_name(p, "the new table's name", &asked->name)
                                           : pl_line_expected(p, "AS and the new table's name");

    if (rc == 0 && pl_line_take_keyword(p, "BACKUP"))
        rc = take_backup_id(p, asked);
    asked->has_time = rc == 0 && pl_line_take_keyword(p, "AT");
    if (asked->has_time)
        rc = take_integer(p, "a time in milliseconds since 1970", 0, INT64_C(1) << 53, &asked->at_ms);
    return rc;
}

static int take_change(struct pl_line_parser *p, struct pl_recovery_request *asked)
{
    int rc;

    if (pl_line_take_keyword(p, "BACKUP"))
        asked->action = PL_RECOVERY_CREATE_BACKUP;
    else if (pl_line_take_keyword(p, "DELETE"))
        asked->action = PL_RECOVERY_DELETE_BACKUP;
    else if (pl_line_take_keyword(p, "RESTORE"))
        asked->action = PL_RECOVERY_RESTORE;
    else
        return pl_line_expected(p, "LIST, BACKUP, DELETE or RESTORE");
    rc = take_name(p, "a table's name", &p->op->asked.table_name);
    if (rc != 0)
        return rc;
    if (asked->action == PL_RECOVERY_CREATE_BACKUP)
        return take_name(p, "a name for the backup", &asked->name);
    return asked->action == PL_RECOVERY_DELETE_BACKUP ? take_backup_id(p, asked) : take_restore(p, asked);
}

int pl_line_take_recovery(struct pl_line_parser *p)
{
    struct pl_recovery_request *asked;

    if (pl_line_take_keyword(p, "LIST")) {
        p->op->name = PL_OP_BACKUPS;
        return p->at == p->end ? 0 : take_name(p, "a table's name", &p->op->asked.table_name);
    }
    asked = pl_arena_zalloc(&p->op->arena, 1, sizeof *asked);
    p->op->asked.recovery = asked;
    return asked == NULL ? PL_ENOMEM : take_change(p, asked);
}
