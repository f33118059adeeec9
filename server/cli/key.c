/* SPDX-License-Identifier: MIT */
#include "cli/key.h"

#include "base/folder.h"
#include "cli/client/flag.h"
#include "protocol/access/key_set.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

enum { EXIT_FAILED = 1, EXIT_USAGE = 2, EXIT_CONFIG = 78 };

struct new_key {
    const char *id;
    const char *path;          /* NULL: the key is only printed */
    struct pl_buf permissions; /* each with a space before it */
};

static const struct pl_flag flags[] = {
    { "--keys-file", "FILE", "also append the key to this file, which is created if needed", 0 },
    { 0 },
};

void pl_key_print_flags(FILE *out)
{
    pl_flag_print(flags, 0, 36, out);
}

static int read_arguments(struct new_key *key, int count, char **args, struct pl_reason *why)
{
    struct pl_flag_reader reader = { .flags = flags, .count = count, .args = args };

    for (int i = 1; i < count; i++) {
        if (pl_flag_read(&reader, &i, NULL) == 0)
            key->path = reader.value;
        else if (args[i][0] == '-')
            return pl_reason_set(why, PL_EINVALID, "the only flag is --keys-file FILE");
        else if (key->id[0] == '\0')
            key->id = args[i];
        else
            pl_buf_append_format(&key->permissions, " %s", args[i]);
    }
    if (key->id[0] == '\0' || strcmp(args[0], "new") != 0 || strchr(key->id, '=') != NULL)
        return pl_reason_set(
            why, PL_EINVALID,
            "expected new, an ID and permissions, such as: perilune key new shop read=Users");
    if (!pl_key_id_is_valid(pl_str(key->id)))
        return pl_reason_set(why, PL_EINVALID, PL_KEY_ID_RULE);
    if (pl_buf_status(&key->permissions) != 0)
        return PL_ENOMEM;
    if (key->permissions.len > 0 && memchr(key->permissions.data, '\n', key->permissions.len) != NULL)
        return pl_reason_set(why, PL_EINVALID, "a permission cannot have a line break");
    return pl_key_permissions_check(pl_buf_view(&key->permissions), why) == 0 ? 0 : PL_EINVALID;
}

/* --- the file --- */

static int check_file(const struct new_key *key, struct pl_bytes text, struct pl_reason *why)
{
    struct pl_key_set *set;
    int rc = pl_key_set_parse(key->path, text, &(struct pl_access_keys){ 0 }, &set, why);

    if (rc != 0)
        return rc;
    if (pl_access_key_find(pl_key_set_keys(set), pl_str(key->id)) != NULL)
        rc = pl_reason_set(why, PL_EINUSE, "%s already has a key %s: remove its line, or choose another ID",
                           key->path, key->id);
    pl_key_set_unref(set);
    return rc;
}

static bool write_all(int fd, struct pl_bytes bytes)
{
    errno = ENOSPC; /* what a short write means */
    return write(fd, bytes.data, bytes.len) == (ssize_t)bytes.len;
}

/* Half a line could grant other names than the whole one, so a failed write is undone. */
static int append(int fd, const char *path, struct pl_bytes text, struct pl_bytes line, struct pl_reason *why)
{
    bool ends_line = text.len == 0 || text.data[text.len - 1] == '\n';
    int rc;

    if ((ends_line || write_all(fd, pl_str("\n"))) && write_all(fd, line) && fsync(fd) == 0)
        return text.len == 0 ? pl_file_sync_name(path, why) : 0;
    rc = pl_file_failed("write", path, why);
    return ftruncate(fd, (off_t)text.len) == 0
               ? rc
               : pl_file_failed("remove the incomplete last line of", path, why);
}

static int save(const struct new_key *key, struct pl_bytes line, struct pl_reason *why)
{
    int fd = open(key->path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0600);
    struct pl_buf text = { 0 };
    int rc;

    if (fd < 0)
        return pl_file_failed("open", key->path, why);
    (void)flock(fd, LOCK_EX); /* not every file system has locks */
    rc = pl_key_set_read_text(fd, key->path, &text, why);
    if (rc == 0)
        rc = check_file(key, pl_buf_view(&text), why);
    if (rc == 0)
        rc = append(fd, key->path, pl_buf_view(&text), line, why);
    pl_buf_deinit(&text);
    close(fd);
    return rc;
}

/* --- the command --- */

static int create(const struct new_key *key, struct pl_reason *why)
{
    char secret[PL_KEY_SECRET_LEN];
    struct pl_buf line = { 0 };
    int rc;

    pl_key_secret_make(secret);
    pl_buf_append_format(&line, "%s %.*s%.*s\n", key->id, PL_KEY_SECRET_LEN, secret,
                         (int)key->permissions.len, key->permissions.data);
    rc = pl_buf_status(&line);
    if (rc == 0 && key->path != NULL)
        rc = save(key, pl_buf_view(&line), why);
    if (rc == 0 && !write_all(STDOUT_FILENO, pl_buf_view(&line)))
        rc = pl_file_failed("write to", "standard output", why);
    pl_buf_deinit(&line);
    return rc;
}

int pl_key_main(int count, char **args)
{
    struct pl_reason why = { { 0 } };
    struct new_key key = { .id = "" };
    int rc = read_arguments(&key, count, args, &why);
    int code = rc == PL_EINVALID ? EXIT_USAGE : EXIT_FAILED;

    if (rc == 0)
        rc = create(&key, &why);
    pl_buf_deinit(&key.permissions);
    if (rc == 0)
        return 0;
    fprintf(stderr, "perilune key: %s\n", pl_reason_text(&why, rc));
    return rc == PL_ECONFIG ? EXIT_CONFIG : code;
}
