/* SPDX-License-Identifier: MIT */
#include "protocol/access/key_set.h"

#include "base/clock.h"
#include "base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_BYTES_MAX = 16 << 20, ID_BYTES_MAX = 128 };

struct pl_key_set {
    atomic_uint references;
    struct pl_access_keys view; /* of `keys` */
    struct pl_buf keys, grants; /* arrays */
    uint32_t count_of_file;
    char unknown_secret[PL_KEY_SECRET_LEN];
    size_t text_bytes;
    char text[]; /* ids, secrets and patterns are views of it */
};

/* --- words --- */

static void skip(struct pl_bytes *text, size_t len)
{
    *text = pl_bytes(text->data + len, text->len - len);
}

/* Text that was copied from a web page may have no-break spaces. */
static size_t space_len(struct pl_bytes text)
{
    if (text.len > 0 && (text.data[0] == ' ' || text.data[0] == '\t'))
        return 1;
    return pl_bytes_has_prefix(text, pl_str("\xC2\xA0")) ? 2 : 0;
}

/* Also skips a comment, if `text` is at the start of a line or at a space. */
static void skip_spaces(struct pl_bytes *text, bool starts_line)
{
    bool may_be_comment = starts_line || space_len(*text) > 0;

    while (space_len(*text) > 0)
        skip(text, space_len(*text));
    if (may_be_comment && text->len > 0 && text->data[0] == '#')
        skip(text, text->len);
}

static bool is_one_of(char c, const char *signs)
{
    return c != '\0' && strchr(signs, c) != NULL;
}

/* Up to a space or one of `stops`. */
static struct pl_bytes take_word(struct pl_bytes *text, const char *stops)
{
    struct pl_bytes word = pl_bytes(text->data, 0);

    for (; text->len > 0 && space_len(*text) == 0 && !is_one_of(text->data[0], stops); skip(text, 1))
        word.len++;
    skip_spaces(text, false);
    return word;
}

static bool take_sign(struct pl_bytes *text, char sign)
{
    if (text->len == 0 || text->data[0] != sign)
        return false;
    skip(text, 1);
    skip_spaces(text, false);
    return true;
}

static bool is_made_of(struct pl_bytes word, const char *signs)
{
    for (size_t i = 0; i < word.len; i++) {
        char c = word.data[i];

        if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && !(c >= '0' && c <= '9') &&
            !is_one_of(c, signs))
            return false;
    }
    return word.len > 0;
}

bool pl_key_id_is_valid(struct pl_bytes id)
{
    return id.len <= ID_BYTES_MAX && is_made_of(id, "_.-@+");
}

/* --- permissions --- */

static enum pl_permission find_permission(struct pl_bytes word)
{
    for (unsigned permission = PL_PERMISSION_READ; permission <= PL_PERMISSION_ADMIN; permission <<= 1) {
        const char *known = pl_permission_word((enum pl_permission)permission);

        if (word.len == strlen(known) && strncasecmp(word.data, known, word.len) == 0)
            return (enum pl_permission)permission;
    }
    return PL_PERMISSION_UNKNOWN;
}

/* After a comma: does the next permission begin here, and not another pattern? */
static bool begins_permission(struct pl_bytes text)
{
    take_word(&text, "=,");
    return take_sign(&text, '=');
}

static int take_patterns(struct pl_bytes *text, enum pl_permission permission, struct pl_buf *grants,
                         struct pl_reason *why)
{
    unsigned count = 0;
    bool has_all = false;

    do {
        struct pl_bytes pattern = take_word(text, ",");
        struct pl_grant grant;

        if (!is_made_of(pattern, "_.-*"))
            return pl_reason_set(
                why, PL_ECONFIG,
                "expected names after %s=, with commas between them. A name has letters, digits "
                "and characters of _.-, and * stands for any characters",
                pl_permission_word(permission));
        has_all = has_all || pl_bytes_equal(pattern, pl_str("*"));
        if (++count > 1 && has_all)
            return pl_reason_set(
                why, PL_ECONFIG,
                "a * among the names after %s= would allow every name: remove it, or the other names",
                pl_permission_word(permission));
        grant = pl_grant_make(permission, pattern);
        pl_buf_append(grants, &grant, sizeof grant);
    } while (take_sign(text, ',') && text->len > 0 && !begins_permission(*text));
    return 0;
}

static int take_permissions(struct pl_bytes text, struct pl_buf *grants, struct pl_reason *why)
{
    int rc = 0;

    if (text.len == 0)
        return pl_reason_set(why, PL_ECONFIG, "the key has no permission: add one such as read=Users");
    for (unsigned number = 1; text.len > 0 && rc == 0; number++) {
        enum pl_permission permission = find_permission(take_word(&text, "=,"));

        if (permission == PL_PERMISSION_UNKNOWN || !take_sign(&text, '='))
            return pl_reason_set(
                why, PL_ECONFIG,
                "permission %u does not begin with read=, write=, call=, replicate= or admin=. "
                "Two valid examples are read=Users,Orders and admin=*",
                number);
        rc = take_patterns(&text, permission, grants, why);
    }
    return rc;
}

int pl_key_permissions_check(struct pl_bytes text, struct pl_reason *why)
{
    struct pl_buf grants = { 0 };
    int rc;

    skip_spaces(&text, true);
    rc = take_permissions(text, &grants, why);
    pl_buf_deinit(&grants);
    return rc;
}

/* --- lines --- */

/* Quotes would become a part of the secret, and so would an invisible character. */
static int check_secret(struct pl_bytes secret, struct pl_reason *why)
{
    struct pl_bytes rest = secret;

    if (secret.len == 0 || find_permission(take_word(&rest, "=")) != PL_PERMISSION_UNKNOWN)
        return pl_reason_set(why, PL_ECONFIG, "expected a secret after the ID: perilune key new creates one");
    for (size_t i = 0; i < secret.len; i++)
        if ((uint8_t)secret.data[i] <= ' ' || (uint8_t)secret.data[i] > '~' ||
            is_one_of(secret.data[i], "\"'"))
            return pl_reason_set(why, PL_ECONFIG,
                                 "a secret has only visible ASCII characters, and no quotes");
    return 0;
}

/* A faulty line also adds a key, which has no grants. */
static int add_line(struct pl_key_set *set, struct pl_bytes line, struct pl_reason *why)
{
    struct pl_access_key key = { .is_limited = true };
    size_t grants_before = set->grants.len;
    int rc;

    skip_spaces(&line, true);
    if (line.len == 0)
        return 0;
    key.id = take_word(&line, "");
    if (!pl_key_id_is_valid(key.id))
        return pl_reason_set(
            why, PL_ECONFIG,
            "expected an ID, a secret and permissions, with spaces between them; " PL_KEY_ID_RULE);
    key.secret = take_word(&line, "");
    rc = check_secret(key.secret, why);
    if (rc == 0)
        rc = take_permissions(line, &set->grants, why);
    if (rc != 0)
        set->grants.len = grants_before;
    key.grant_count = (uint32_t)((set->grants.len - grants_before) / sizeof(struct pl_grant));
    pl_buf_append(&set->keys, &key, sizeof key);
    set->count_of_file++;
    return rc;
}

static struct pl_bytes take_line(struct pl_bytes *text)
{
    struct pl_bytes line = pl_bytes(text->data, 0);

    while (line.len < text->len && !is_one_of(text->data[line.len], "\r\n"))
        line.len++;
    skip(text, line.len + (line.len < text->len));
    return line;
}

static int add_lines(struct pl_key_set *set, const char *path, struct pl_reason *why)
{
    struct pl_bytes text = pl_bytes(set->text, set->text_bytes);
    struct pl_reason said;

    if (pl_text_clean(set->text, &text.len, &said) != 0)
        return pl_reason_set(why, PL_ECONFIG, "%s:1: %s", path, said.text);
    explicit_bzero(set->text + text.len, set->text_bytes - text.len);
    set->text_bytes = text.len;
    for (unsigned number = 1; text.len > 0; number++)
        if (add_line(set, take_line(&text), &said) != 0)
            return pl_reason_set(why, PL_ECONFIG, "%s:%u: %s", path, number, said.text);
    return 0;
}

/* --- the set --- */

/* Among equal ids, the keys of --access-keys come first. Each kind stays in the order of its text. */
static int compare_keys(const void *left, const void *right)
{
    const struct pl_access_key *a = left, *b = right;
    int order = pl_bytes_compare(a->id, b->id);

    if (order != 0 || a->is_limited != b->is_limited)
        return order != 0 ? order : a->is_limited - b->is_limited;
    return (a->id.data > b->id.data) - (a->id.data < b->id.data);
}

static unsigned line_of(const struct pl_key_set *set, const struct pl_access_key *key)
{
    unsigned number = 1;

    for (const char *at = set->text; at < key->id.data; at++)
        number += *at == '\n';
    return number;
}

static int check_unique(const struct pl_key_set *set, const char *path, struct pl_reason *why)
{
    for (uint32_t i = 1; i < set->view.count; i++) {
        const struct pl_access_key *key = &set->view.keys[i], *before = key - 1;

        if (!key->is_limited || !pl_bytes_equal(key->id, before->id))
            continue;
        if (before->is_limited)
            return pl_reason_set(why, PL_ECONFIG, "%s:%u: the key in line %u has the same ID", path,
                                 line_of(set, key), line_of(set, before));
        return pl_reason_set(why, PL_ECONFIG, "%s:%u: a key of --access-keys has the same ID", path,
                             line_of(set, key));
    }
    return 0;
}

void pl_key_secret_make(char secret[PL_KEY_SECRET_LEN])
{
    struct pl_random random = pl_random_system();
    uint64_t bits = 0;

    for (int i = 0; i < PL_KEY_SECRET_LEN; i++, bits >>= 4) {
        if (i % 16 == 0)
            bits = pl_random_next(&random);
        secret[i] = "0123456789abcdef"[bits & 15];
    }
}

static int complete(struct pl_key_set *set, const struct pl_access_keys *others)
{
    struct pl_access_key nobody = { .id = pl_str(""),
                                    .secret = pl_bytes(set->unknown_secret, sizeof set->unknown_secret),
                                    .is_limited = true };
    const struct pl_grant *grants = (const void *)set->grants.data;
    struct pl_access_key *keys;

    pl_key_secret_make(set->unknown_secret);
    pl_buf_append(&set->keys, &nobody, sizeof nobody);
    pl_buf_append(&set->keys, others->keys, others->count * sizeof *others->keys);
    if (pl_buf_status(&set->keys) != 0 || pl_buf_status(&set->grants) != 0)
        return PL_ENOMEM;
    keys = (void *)set->keys.data;
    for (uint32_t i = 0; i < set->count_of_file; grants += keys[i++].grant_count)
        keys[i].grants = grants;
    set->view = (struct pl_access_keys){ keys, (uint32_t)(set->keys.len / sizeof *keys), .is_sorted = true };
    qsort(keys, set->view.count, sizeof *keys, compare_keys);
    return 0;
}

static struct pl_key_set *new_set(struct pl_bytes text)
{
    struct pl_key_set *set = calloc(1, sizeof *set + text.len);

    if (set == NULL)
        return NULL;
    atomic_init(&set->references, 1);
    set->text_bytes = text.len;
    if (text.len > 0)
        memcpy(set->text, text.data, text.len);
    return set;
}

int pl_key_set_parse(const char *path, struct pl_bytes text, const struct pl_access_keys *others,
                     struct pl_key_set **out, struct pl_reason *why)
{
    struct pl_key_set *set = new_set(text);
    int rc;

    if (set == NULL)
        return PL_ENOMEM;
    rc = add_lines(set, path, why);
    if (rc == 0)
        rc = complete(set, others);
    if (rc == 0)
        rc = check_unique(set, path, why);
    if (rc == 0)
        *out = set;
    else
        pl_key_set_unref(set);
    return rc;
}

const struct pl_access_keys *pl_key_set_keys(const struct pl_key_set *set)
{
    return &set->view;
}

uint32_t pl_key_set_count_of_file(const struct pl_key_set *set)
{
    return set->count_of_file;
}

struct pl_key_set *pl_key_set_ref(struct pl_key_set *set)
{
    if (set != NULL)
        atomic_fetch_add(&set->references, 1);
    return set;
}

void pl_key_set_unref(struct pl_key_set *set)
{
    if (set == NULL || atomic_fetch_sub(&set->references, 1) > 1)
        return;
    pl_buf_deinit(&set->keys);
    pl_buf_deinit(&set->grants);
    explicit_bzero(set->text, set->text_bytes);
    free(set);
}

/* --- a text with faults --- */

static void wipe(struct pl_buf *text)
{
    if (text->data != NULL)
        explicit_bzero(text->data, text->len);
    pl_buf_deinit(text);
}

/* From the ID on. The key is one of the set's file. */
static struct pl_bytes line_with(const struct pl_key_set *set, const struct pl_access_key *key)
{
    struct pl_bytes rest = pl_bytes(key->id.data, (size_t)(set->text + set->text_bytes - key->id.data));

    return take_line(&rest);
}

/* The line that counts for the keys from `first` to `end`, which have the same ID. Empty: none does. */
static struct pl_bytes choose_line(const struct pl_key_set *draft, const struct pl_access_key *first,
                                   const struct pl_access_key *end, const struct pl_key_set *old)
{
    const struct pl_access_key *before = pl_access_key_find(&old->view, first->id), *sound = NULL;
    uint32_t sound_count = 0;
    bool has_old_secret = false;

    if (!first->is_limited || first->id.len == 0)
        return pl_str("");
    for (const struct pl_access_key *key = first; key < end; key++) {
        sound = key->grant_count > 0 ? key : sound;
        sound_count += key->grant_count > 0;
        has_old_secret = has_old_secret || (before != NULL && pl_bytes_equal(key->secret, before->secret));
    }
    if (sound_count == 1)
        return line_with(draft, sound);
    return has_old_secret ? line_with(old, before) : pl_str("");
}

/* The buffer gets its size once, so that no copy of a secret is left in freed memory. */
static int choose_lines(const struct pl_key_set *draft, const struct pl_key_set *old, struct pl_buf *out)
{
    const struct pl_access_key *keys = draft->view.keys, *end = keys + draft->view.count;

    if (pl_buf_reserve(out, draft->text_bytes + old->text_bytes + draft->view.count) == NULL)
        return PL_ENOMEM;
    for (const struct pl_access_key *first = keys, *next = keys; first < end; first = next) {
        while (next < end && pl_bytes_equal(next->id, first->id))
            next++;
        pl_buf_append_bytes(out, choose_line(draft, first, next, old));
        pl_buf_append_byte(out, '\n');
    }
    return 0;
}

/* A line may have a comment in another encoding, so the result has none. */
static void blank_comments(struct pl_key_set *set)
{
    struct pl_bytes text = pl_bytes(set->text, set->text_bytes);

    while (text.len > 0) {
        struct pl_bytes line = take_line(&text);

        for (size_t i = 1; i < line.len; i++)
            if (line.data[i] == '#' && is_one_of(line.data[i - 1], " \t"))
                memset(set->text + (line.data - set->text) + i, ' ', line.len - i);
    }
}

int pl_key_set_salvage(struct pl_bytes text, const struct pl_access_keys *others,
                       const struct pl_key_set *old, struct pl_key_set **out)
{
    struct pl_buf chosen = { 0 };
    struct pl_key_set *draft;
    int rc;

    if (text.len > 0 && memchr(text.data, '\0', text.len) != NULL)
        return PL_ECONFIG;
    draft = new_set(text);
    if (draft == NULL)
        return PL_ENOMEM;
    blank_comments(draft);
    text = pl_bytes(draft->text, draft->text_bytes);
    if (pl_bytes_has_prefix(text, pl_str("\xEF\xBB\xBF")))
        skip(&text, 3);
    while (text.len > 0)
        (void)add_line(draft, take_line(&text), NULL);
    rc = complete(draft, others);
    if (rc == 0)
        rc = choose_lines(draft, old, &chosen);
    if (rc == 0)
        rc = pl_key_set_parse("", pl_buf_view(&chosen), others, out, NULL);
    wipe(&chosen);
    pl_key_set_unref(draft);
    return rc;
}

/* --- the file --- */

static int cannot_read(const char *path, const char *cause, struct pl_reason *why)
{
    return pl_reason_set(why, PL_ECONFIG, "cannot read the keys file %s: %s", path, cause);
}

/* As above, the buffer gets its size once. */
int pl_key_set_read_text(int fd, const char *path, struct pl_buf *text, struct pl_reason *why)
{
    struct stat info;
    ssize_t got = 1;

    if (fstat(fd, &info) != 0)
        return cannot_read(path, strerror(errno), why);
    if (!S_ISREG(info.st_mode))
        return cannot_read(path, "it is not a regular file", why);
    if (info.st_size > FILE_BYTES_MAX)
        return cannot_read(path, "it is larger than 16 MiB", why);
    if (pl_buf_reserve(text, (size_t)info.st_size + 1) == NULL)
        return PL_ENOMEM;
    while (text->len <= (size_t)info.st_size && got > 0) {
        got = read(fd, text->data + text->len, (size_t)info.st_size + 1 - text->len);
        if (got < 0)
            return cannot_read(path, strerror(errno), why);
        text->len += (size_t)got;
    }
    return text->len == (size_t)info.st_size ? 0 : cannot_read(path, "it changed while it was read", why);
}

int pl_key_set_read(const char *path, const struct pl_access_keys *others, const struct pl_key_set *old,
                    struct pl_key_set **out, struct pl_reason *why)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK); /* else a pipe would wait for its writer */
    struct pl_buf text = { 0 };
    int rc;

    if (fd < 0)
        return cannot_read(path, strerror(errno), why);
    rc = pl_key_set_read_text(fd, path, &text, why);
    close(fd);
    if (rc == 0) {
        rc = pl_key_set_parse(path, pl_buf_view(&text), others, out, why);
        if (rc == PL_ECONFIG && old != NULL)
            rc = pl_key_set_salvage(pl_buf_view(&text), others, old, out);
    }
    wipe(&text);
    return rc;
}
