/* SPDX-License-Identifier: MIT */
#include "cli/client/secret.h"

#include "base/config_file.h"
#include "protocol/access/access_key.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <termios.h>
#include <unistd.h>

static bool take_from(const char *list, struct pl_bytes id, struct pl_buf *out)
{
    const struct pl_access_key *key = NULL;
    struct pl_access_keys keys;

    if (pl_access_keys_read(list, &keys) == 0)
        key = pl_access_key_find(&keys, id);
    if (key != NULL)
        pl_buf_append_bytes(out, key->secret);
    free((void *)keys.keys);
    return key != NULL;
}

/* --- the terminal --- */

/* The secret itself may have been given as the ID. */
static struct pl_bytes shown(struct pl_bytes id)
{
    return pl_config_looks_secret(id) ? pl_str("***") : id;
}

/*
 * Ctrl-C must not leave a terminal behind that shows nothing, so here it is a letter like others. The question comes after
 * the change, which discards what was typed before it: an answer that follows the question at once is read whole.
 */
static void ask_unseen(int terminal, const struct termios *before, struct pl_bytes id, struct pl_buf *out)
{
    struct termios unseen = *before;
    char c;

    unseen.c_lflag &= ~(tcflag_t)(ECHO | ISIG);
    tcsetattr(terminal, TCSAFLUSH, &unseen);
    dprintf(terminal, "secret of %.*s: ", (int)shown(id).len, shown(id).data);
    while (read(terminal, &c, 1) == 1 && c != '\n')
        pl_buf_append_byte(out, (uint8_t)c);
    tcsetattr(terminal, TCSAFLUSH, before);
}

/* Not at stdin, which may hold statements. */
static int ask(struct pl_bytes id, struct pl_buf *out)
{
    int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC);
    struct termios before;

    if (terminal < 0)
        return PL_ENOTFOUND;
    if (tcgetattr(terminal, &before) != 0) {
        close(terminal);
        return PL_ENOTFOUND;
    }
    ask_unseen(terminal, &before, id, out);
    dprintf(terminal, "\n");
    close(terminal);
    return pl_buf_status(out);
}

int pl_shell_secret_find(struct pl_bytes id, pl_shell_secret_fn configured, struct pl_buf *out,
                         struct pl_reason *why)
{
    const char *list = getenv("PERILUNE_ACCESS_KEYS");
    struct pl_reason said = { .text = "" };
    int rc;

    if (memchr(id.data, ':', id.len) != NULL)
        return pl_reason_set(
            why, PL_EINVALID,
            "--user takes only the ID of an access key: put ID:SECRET in PERILUNE_ACCESS_KEYS");
    /* Before the configuration is looked at: that may be the server's alone, or wrong. */
    if (list != NULL && take_from(list, id, out))
        return pl_buf_status(out);
    if (configured(id, out, &said) == 0)
        return 0;
    rc = ask(id, out);
    if (rc != PL_ENOTFOUND)
        return rc;
    return pl_reason_set(
        why, rc,
        "the secret of %.*s is neither in PERILUNE_ACCESS_KEYS nor in the configuration, and "
        "there is no terminal to ask at%s%s",
        (int)shown(id).len, shown(id).data, said.text[0] != '\0' ? ": " : "", said.text);
}
