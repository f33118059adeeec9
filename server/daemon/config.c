/* SPDX-License-Identifier: MIT */
#include "daemon/config.h"

#include "base/config_file.h"
#include "base/folder.h"
#include "base/text.h"
#include "daemon/config_ports.h"
#include "daemon/membership/roster.h"
#include "protocol/net/tls.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <unistd.h>

#define ROW(part, field, ...) PL_SETTING_ROW(offsetof(struct pl_config, part.field), field, __VA_ARGS__)
#define ENGINE(...)           ROW(engine, __VA_ARGS__)
#define CLIENTS(...)          ROW(clients, __VA_ARGS__)
#define HTTP(...)             ROW(http, __VA_ARGS__)
#define CLUSTER(...)          ROW(cluster, __VA_ARGS__)
#define SERVER(...)           ROW(server, __VA_ARGS__)
#define CACHE(...)            ROW(cache, __VA_ARGS__)

static const struct pl_setting settings[PL_CONFIG_COUNT] = { PL_SETTINGS(
    ENGINE, CLIENTS, HTTP, CLUSTER, SERVER) PL_CACHE_SETTINGS(CACHE, SERVER) };

static const char PREFIX[] = "PERILUNE_"; /* of variables */

/* --- finding and storing texts --- */

static bool applies(bool is_cache, int key)
{
    return (settings[key].modes & (is_cache ? PL_FOR_CACHES : PL_FOR_SERVERS)) != 0;
}

/* The place of the command's setting in the list; PL_CONFIG_COUNT: it has none of that name. */
static int find(bool is_cache, struct pl_bytes name)
{
    int i = 0;

    while (i < PL_CONFIG_COUNT && !(pl_bytes_equal(name, pl_str(settings[i].name)) && applies(is_cache, i)))
        i++;
    return i;
}

static const char *see_help(bool is_cache)
{
    return is_cache ? "see perilune help cache" : "see perilune help serve";
}

static const char *default_file(bool is_cache)
{
    return is_cache ? "perilune-cache.conf" : "perilune.conf";
}

static int store(struct pl_config *config, int key, struct pl_bytes text, enum pl_config_origin origin)
{
    char *copy = strndup(text.len > 0 ? text.data : "", text.len);

    if (copy == NULL)
        return PL_ENOMEM;
    free(config->texts[key]);
    config->texts[key] = copy;
    config->origins[key] = origin;
    return 0;
}

/* True if the other command has a setting of this name. */
static bool skip_if_foreign(struct pl_config *config, struct pl_bytes name)
{
    int key = find(!config->is_cache, name);

    if (key != PL_CONFIG_COUNT)
        config->is_skipped[key] = true;
    return key != PL_CONFIG_COUNT;
}

static const char *default_of(const struct pl_config *config, int key)
{
    static const struct {
        const char *name, *text;
    } of_local[] = {
        { "data", "perilune-local" },
        { "listen", "off" },
        { "http", PL_ADDRESS_LOOPBACKS ":8000" },
        { "partitions", "1" }, /* a stream has one shard */
    };

    for (size_t i = 0; config->local.imitates_local && i < sizeof of_local / sizeof of_local[0]; i++)
        if (strcmp(settings[key].name, of_local[i].name) == 0)
            return of_local[i].text;
    return settings[key].fallback;
}

static int store_defaults(struct pl_config *config)
{
    int rc = 0;

    for (int i = 0; i < PL_CONFIG_COUNT && rc == 0; i++)
        rc = store(config, i, pl_str(default_of(config, i)), PL_CONFIG_DEFAULT);
    return rc;
}

/* --- names with typing errors --- */

enum { NAME_BYTES_MAX = 63 };

/* The name as the list has it: MAX_LINE_BYTES becomes max-line-bytes. */
static struct pl_bytes plain_name(struct pl_bytes name, char plain[NAME_BYTES_MAX])
{
    size_t len = 0;

    for (; len < name.len && len < NAME_BYTES_MAX; len++)
        plain[len] = name.data[len] == '_' ? '-' : (char)tolower((unsigned char)name.data[len]);
    return pl_bytes(plain, len);
}

/* The most similar of the names that are allowed there; NULL: none is similar enough. */
static const char *find_nearest(bool is_cache, struct pl_bytes name, enum pl_config_origin origin)
{
    static const char *const others[] = { "config", "print-config" };
    int other_count = origin == PL_CONFIG_FLAG ? 2 : origin == PL_CONFIG_ENVIRONMENT ? 1 : 0;
    char plain[NAME_BYTES_MAX];
    uint32_t nearest = 4; /* typing errors are fewer */
    const char *found = NULL;

    name = plain_name(name, plain);
    while (name.len > 0 && name.data[0] == '-')
        name = pl_bytes(name.data + 1, name.len - 1);
    for (int i = 0; i < PL_CONFIG_COUNT + other_count; i++) {
        const char *known = i < PL_CONFIG_COUNT ? settings[i].name : others[i - PL_CONFIG_COUNT];
        uint32_t distance = pl_text_distance(name, pl_str(known));

        if (distance < nearest && distance * 3 <= name.len &&
            (i >= PL_CONFIG_COUNT || applies(is_cache, i))) {
            nearest = distance;
            found = known;
        }
    }
    return found;
}

enum { ADVICE_MAX = 96 };

/* The advice for an unknown name: "did you mean --data?", spelled as it must be there. */
static const char *advise(bool is_cache, struct pl_bytes name, enum pl_config_origin origin,
                          char advice[ADVICE_MAX])
{
    const char *meant = find_nearest(is_cache, name, origin);
    int len;

    if (meant == NULL)
        return see_help(is_cache);
    len = snprintf(advice, ADVICE_MAX, "did you mean %s",
                   origin == PL_CONFIG_FLAG          ? "--"
                   : origin == PL_CONFIG_ENVIRONMENT ? PREFIX
                                                     : "");
    for (; *meant != '\0'; meant++)
        advice[len++] = origin != PL_CONFIG_ENVIRONMENT ? *meant
                        : *meant == '-'                 ? '_'
                                                        : (char)toupper((unsigned char)*meant);
    memcpy(advice + len, "?", 2);
    return advice;
}

/* A name that is close to a setting's is a typing error, and not a secret. */
static bool may_quote_name(bool is_cache, struct pl_bytes name, enum pl_config_origin origin)
{
    return pl_config_may_quote(name) || find_nearest(is_cache, name, origin) != NULL;
}

/* --- flags --- */

struct flag {
    struct pl_bytes key;
    const char *value; /* NULL: none was given */
};

/* `--found` alone says yes. */
static bool may_stand_alone(struct pl_bytes key)
{
    int found = find(false, key);

    return found != PL_CONFIG_COUNT && strcmp(settings[found].argument, "no|yes") == 0;
}

/* A word after the value of --access-keys is probably a part of that value, however it looks. */
static int refuse_argument(char *const *args, int at, struct pl_reason *why)
{
    bool follows_keys = (at >= 1 && pl_bytes_has_prefix(pl_str(args[at - 1]), pl_str("--access-keys="))) ||
                        (at >= 2 && strcmp(args[at - 2], "--access-keys") == 0);

    if (follows_keys)
        return pl_reason_set(why, PL_EINVALID,
                             "expected a flag after --access-keys ID:SECRET,ID:SECRET, which has no spaces");
    if (!pl_config_may_quote(pl_str(args[at])))
        return pl_reason_set(why, PL_EINVALID,
                             "expected a flag such as --data DIR as argument %d " PL_CONFIG_NOT_SHOWN,
                             at + 1);
    return pl_reason_set(why, PL_EINVALID, "expected a flag such as --data DIR, found '%s'", args[at]);
}

static int refuse_flag(bool is_cache, struct pl_bytes name, struct pl_reason *why)
{
    char advice[ADVICE_MAX];

    if (!may_quote_name(is_cache, name, PL_CONFIG_FLAG))
        return pl_reason_set(why, PL_EINVALID, "a flag is unknown " PL_CONFIG_NOT_SHOWN ": %s",
                             see_help(is_cache));
    return pl_reason_set(why, PL_EINVALID, "there is no flag --%.*s: %s", (int)name.len, name.data,
                         advise(is_cache, name, PL_CONFIG_FLAG, advice));
}

/* `--key value` or `--key=value`. `*at` becomes the last argument that belongs to it. */
static int read_flag(int count, char *const *args, int *at, struct flag *out, struct pl_reason *why)
{
    const char *text = args[*at], *equals;

    if (strncmp(text, "--", 2) != 0 || text[2] == '\0')
        return refuse_argument(args, *at, why);
    text += 2;
    equals = strchr(text, '=');
    out->key = equals == NULL ? pl_str(text) : pl_bytes(text, (size_t)(equals - text));
    out->value = equals == NULL ? NULL : equals + 1;
    if (out->value != NULL || pl_bytes_equal(out->key, pl_str("print-config")))
        return 0;
    if (may_stand_alone(out->key) && (*at + 1 == count || strncmp(args[*at + 1], "--", 2) == 0))
        out->value = "yes";
    else if (*at + 1 < count)
        out->value = args[++*at];
    return 0;
}

/* A repeated flag replaces the earlier one, except that each --seed-var adds to the list. */
static int store_flag(struct pl_config *config, int key, const char *value)
{
    bool is_variable = settings[key].place == offsetof(struct pl_config, server.seed_variables);
    char *list;
    int rc;

    if (!is_variable || config->texts[key][0] == '\0')
        return store(config, key, pl_str(value), PL_CONFIG_FLAG);
    if (asprintf(&list, "%s,%s", config->texts[key], value) < 0)
        return PL_ENOMEM;
    rc = store(config, key, pl_str(list), PL_CONFIG_FLAG);
    free(list);
    return rc;
}

/* `config` and `print-config` are flags for reading the settings, and no settings themselves. */
static int take_flag(struct pl_config *config, const struct flag *flag, bool early, struct pl_reason *why)
{
    int key = find(config->is_cache, flag->key);

    if (pl_bytes_equal(flag->key, pl_str("print-config"))) {
        config->print = true;
        return 0;
    }
    if (key == PL_CONFIG_COUNT && !pl_bytes_equal(flag->key, pl_str("config")))
        return refuse_flag(config->is_cache, flag->key, why);
    if (flag->value == NULL)
        return pl_reason_set(why, PL_EINVALID, "--%.*s expects a value", (int)flag->key.len, flag->key.data);
    if (key != PL_CONFIG_COUNT)
        return early ? 0 : store_flag(config, key, flag->value);
    if (!early)
        return 0;
    free(config->file);
    config->file = strdup(flag->value);
    return config->file == NULL ? PL_ENOMEM : 0;
}

/* Flags are read twice: first for the file's name, and again at the end, because they override everything else. */
static int read_flags(struct pl_config *config, int count, char *const *args, bool early,
                      struct pl_reason *why)
{
    int rc = 0;

    for (int i = 0; i < count && rc == 0; i++) {
        struct flag flag = { 0 };

        rc = read_flag(count, args, &i, &flag, why);
        if (rc == 0)
            rc = take_flag(config, &flag, early, why);
    }
    return rc;
}

/* --- environment --- */

/*
 * Container platforms set variables with the addresses of services, whose names begin with the service's
 * name. For services called perilune or perilune-http these look like settings, and are ignored. A name that
 * a person may have mistyped is not among them.
 */
static bool is_address_of_service(const char *after_prefix)
{
    static const char *const patterns[] = {
        "SERVICE_HOST=*",     "SERVICE_PORT=*",      "SERVICE_PORT_*=*", "PORT=*://*", "PORT_[0-9]*_TCP*=*",
        "PORT_[0-9]*_UDP*=*", "PORT_[0-9]*_SCTP*=*", "NAME=/*/*",        "ENV_*=*",
    };
    char inside[32];

    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        snprintf(inside, sizeof inside, "*_%s", patterns[i]);
        if (fnmatch(patterns[i], after_prefix, 0) == 0 || fnmatch(inside, after_prefix, 0) == 0)
            return true;
    }
    return false;
}

static bool is_only_for_serve(const char *name)
{
    return strncmp(name, "CONFIG=", 7) == 0 || strncmp(name, "LISTEN=", 7) == 0 ||
           strncmp(name, "DATA=", 5) == 0;
}

static int read_variable(struct pl_config *config, const char *variable, struct pl_reason *why)
{
    const char *name = variable + sizeof PREFIX - 1, *equals = strchr(name, '=');
    char plain[NAME_BYTES_MAX], advice[ADVICE_MAX];
    struct pl_bytes written;
    int key;

    if (equals == NULL || (config->local.imitates_local && is_only_for_serve(name)))
        return 0;
    if (strncmp(name, "CONFIG=", 7) == 0) {
        if (config->file != NULL)
            return 0;
        config->is_file_shared = true;
        config->file = strdup(equals + 1);
        return config->file == NULL ? PL_ENOMEM : 0;
    }
    if (is_address_of_service(name)) /* PERILUNE_NAME is a setting too, but no node has a slash in its name */
        return 0;
    written = pl_bytes(name, (size_t)(equals - name));
    key = find(config->is_cache, plain_name(written, plain));
    if (key != PL_CONFIG_COUNT)
        return store(config, key, pl_str(equals + 1), PL_CONFIG_ENVIRONMENT);
    if (skip_if_foreign(config, plain_name(written, plain)))
        return 0;
    return pl_reason_set(why, PL_ECONFIG, "the environment has %.*s, and there is no such setting: %s",
                         (int)(equals - variable), variable,
                         advise(config->is_cache, written, PL_CONFIG_ENVIRONMENT, advice));
}

static int read_environment(struct pl_config *config, char *const *environment, struct pl_reason *why)
{
    int rc = 0;

    for (; *environment != NULL && rc == 0; environment++)
        if (strncmp(*environment, PREFIX, sizeof PREFIX - 1) == 0)
            rc = read_variable(config, *environment, why);
    return rc;
}

/* --- file --- */

/* What the file says of a setting, found in line `number`. */
static int store_line(struct pl_config *config, const struct pl_config_line *line, unsigned number,
                      struct pl_reason *why)
{
    int key = find(config->is_cache, line->key), rc;
    char advice[ADVICE_MAX];

    if (key == PL_CONFIG_COUNT && config->is_file_shared && config->is_cache &&
        skip_if_foreign(config, line->key))
        return 0;
    if (key == PL_CONFIG_COUNT && !may_quote_name(config->is_cache, line->key, PL_CONFIG_FILE))
        return pl_reason_set(why, PL_ECONFIG,
                             "%s:%u: the text before = is not the name of a setting " PL_CONFIG_NOT_SHOWN,
                             config->file, number);
    if (key == PL_CONFIG_COUNT)
        return pl_reason_set(why, PL_ECONFIG, "%s:%u: there is no setting '%.*s': %s", config->file, number,
                             (int)line->key.len, line->key.data,
                             advise(config->is_cache, line->key, PL_CONFIG_FILE, advice));
    rc = store(config, key, line->value, PL_CONFIG_FILE);
    config->lines[key] = number;
    config->file_has_keys |= key == find(config->is_cache, pl_str("access-keys")) && line->value.len > 0;
    return rc;
}

static int read_lines(struct pl_config *config, char *text, size_t len, struct pl_reason *why)
{
    char *end = text + len, *next;
    int rc = 0;

    for (unsigned number = 1; text < end && rc == 0; number++, text = next) {
        char *newline = memchr(text, '\n', (size_t)(end - text));
        struct pl_config_line line;
        struct pl_reason said;

        next = newline == NULL ? end : newline + 1;
        rc = pl_config_line_read(text, (size_t)((newline == NULL ? end : newline) - text), &line, &said);
        if (rc != 0)
            pl_reason_set(why, rc, "%s:%u: %s", config->file, number, said.text);
        else if (line.key.len > 0)
            rc = store_line(config, &line, number, why);
    }
    return rc;
}

/* Read up to the first zero byte. No setting has one: it shows that the file has another encoding. */
static int read_text(struct pl_config *config, FILE *file, struct pl_reason *why)
{
    char *text = NULL;
    size_t capacity = 0, len;
    ssize_t got = getdelim(&text, &capacity, '\0', file);
    struct pl_reason said;
    int rc;

    if (got < 0 && ferror(file))
        rc = pl_reason_set(why, PL_ECONFIG, "cannot read %s: %s", config->file, strerror(errno));
    else {
        len = got < 0 ? 0 : (size_t)got;
        rc = pl_text_clean(text, &len, &said);
        rc = rc != 0 ? pl_reason_set(why, rc, "%s: %s", config->file, said.text)
                     : read_lines(config, text, len, why);
    }
    free(text);
    return rc;
}

static bool is_secret_for_a_path(const char *text)
{
    return text[0] != '/' && text[0] != '.' && pl_config_looks_secret(pl_str(text));
}

static const char *shown_path(const char *path)
{
    return is_secret_for_a_path(path) ? "***" : path;
}

/* A file that was named must exist. The default one may be missing. */
static int read_file(struct pl_config *config, struct pl_reason *why)
{
    bool asked_for = config->file != NULL;
    FILE *file;
    int rc;

    if (!asked_for && config->local.imitates_local)
        return 0;
    if (asked_for && config->file[0] == '\0')
        return pl_reason_set(why, PL_ECONFIG,
                             "--config or PERILUNE_CONFIG is empty: name a file, or leave it out");
    file = fopen(asked_for ? config->file : default_file(config->is_cache), "re");
    if (file == NULL)
        return !asked_for && errno == ENOENT
                   ? 0
                   : pl_reason_set(why, PL_ECONFIG, "cannot open %s: %s",
                                   asked_for ? shown_path(config->file) : default_file(config->is_cache),
                                   strerror(errno));
    if (!asked_for)
        config->file = strdup(default_file(config->is_cache));
    rc = config->file == NULL ? PL_ENOMEM : read_text(config, file, why);
    fclose(file);
    return rc;
}

/* --- reading the texts --- */

static bool is_off(const char *text)
{
    return strcmp(text, "off") == 0 || strcmp(text, "false") == 0;
}

static int read_address(const struct pl_setting *setting, const char *text, void *out, struct pl_reason *why)
{
    struct pl_reason said;
    bool may_be_off = setting->kind != PL_SETTING_ADDRESS;
    int rc;

    if (may_be_off && (is_off(text) || (text[0] == '\0' && setting->fallback[0] == '\0'))) {
        if (setting->kind == PL_SETTING_ADDRESS_OR_OFF) /* a row before it may have the same field */
            *(struct pl_address *)out = (struct pl_address){ 0 };
        return 0;
    }
    rc = setting->kind == PL_SETTING_ADDRESS_LIST ? pl_address_parse_list(text, out, &said)
                                                  : pl_address_parse(text, out, &said);
    return rc == 0
               ? 0
               : pl_reason_set(why, rc, "%s: %s%s", setting->name, said.text, may_be_off ? ", or off" : "");
}

/* What is wrong is told without what stands there: it may be a secret. */
static int read_keys(const struct pl_setting *setting, const char *text, struct pl_access_keys *out,
                     struct pl_reason *why)
{
    int rc = pl_access_keys_read(text, out);

    if (rc != PL_ECONFIG)
        return rc;
    return pl_reason_set(
        why, rc, "%s: expected ID:SECRET, or several with a comma between; an ID has no blank and no slash",
        setting->name);
}

/* The error of whoever opens the file would quote its name. The file of --dax-names need not exist: it is created. */
static bool is_secret_for_a_file(const struct pl_setting *setting, const char *text)
{
    return strcmp(setting->argument, "FILE") == 0 && strcmp(setting->name, "dax-names") != 0 &&
           is_secret_for_a_path(text) && access(text, F_OK) != 0;
}

static int understand(struct pl_config *config, int key, struct pl_reason *why)
{
    const struct pl_setting *setting = &settings[key];
    const char *text = config->texts[key];
    void *field = (char *)config + setting->place;

    if (is_secret_for_a_file(setting, text))
        return pl_reason_set(why, PL_ECONFIG,
                             "%s: expected the name of a file, found other text " PL_CONFIG_NOT_SHOWN,
                             setting->name);
    if (config->local.imitates_local && field == &config->server.listen && is_off(text))
        return 0;
    switch (setting->kind) {
    case PL_SETTING_ADDRESS:
    case PL_SETTING_ADDRESS_OR_OFF:
    case PL_SETTING_ADDRESS_LIST:
        return read_address(setting, text, field, why);
    case PL_SETTING_ACCESS_KEYS:
        return read_keys(setting, text, field, why);
    default:
        return pl_setting_read(setting, text, config, why);
    }
}

static const char *const origin_names[] = {
    [PL_CONFIG_DEFAULT] = "default",
    [PL_CONFIG_FILE] = "file",
    [PL_CONFIG_ENVIRONMENT] = "environment",
    [PL_CONFIG_FLAG] = "flag",
};

/* Read all settings, so that the error for a wrong one says where it stands. */
static int understand_all(struct pl_config *config, struct pl_reason *why)
{
    int rc = 0;

    for (int i = 0; i < (config->is_cache ? PL_CONFIG_COUNT : PL_CONFIG_SERVE_COUNT) && rc == 0; i++) {
        enum pl_config_origin origin = config->origins[i];
        struct pl_reason said = { { 0 } }, line = { { 0 } };

        rc = understand(config, i, &said);
        if (rc == 0)
            continue;
        if (origin == PL_CONFIG_FILE)
            pl_reason_set(&line, 0, "%s:%u: ", config->file, config->lines[i]);
        pl_reason_set(why, rc, "%s%s (from the %s)", line.text, said.text, origin_names[origin]);
    }
    return rc;
}

static int check_combination(const struct pl_config *config, struct pl_reason *why)
{
    int data = find(false, pl_str("data")), in_memory = find(false, pl_str("in-memory"));

    /* A flag overrides the directory that a project's or a package's file names. */
    if (config->server.in_memory && config->origins[data] >= config->origins[in_memory])
        return pl_reason_set(why, PL_ECONFIG, "--in-memory cannot be used with --data: it stores nothing");
    if (config->server.in_memory && config->cluster.peer.host[0] != '\0')
        return pl_reason_set(why, PL_ECONFIG,
                             "--in-memory cannot be used with --peer: a node of a cluster needs a disk");
    if (config->local.imitates_local)
        return pl_config_check_local(config, why);
    if (config->server.seed != NULL && !config->server.in_memory)
        return pl_reason_set(why, PL_ECONFIG,
                             "--seed needs --in-memory: to fill a data directory, use perilune import");
    return 0;
}

static int read_all(struct pl_config *config, int arg_count, char *const *args, char *const *environment,
                    struct pl_reason *why)
{
    int rc;

    rc = store_defaults(config);
    if (rc == 0)
        rc = read_flags(config, arg_count, args, true, why);
    for (char *const *each = environment; rc == 0 && *each != NULL; each++)
        if (config->file == NULL && strncmp(*each, "PERILUNE_CONFIG=", 16) == 0)
            rc = read_variable(config, *each, why);
    if (rc == 0)
        rc = read_file(config, why);
    if (rc == 0)
        rc = read_environment(config, environment, why);
    if (rc == 0)
        rc = read_flags(config, arg_count, args, false, why);
    if (rc == 0)
        rc = understand_all(config, why);
    config->engine.account = config->http.account;
    config->cache.accepts_stale = rc == 0 && is_off(config->texts[find(true, pl_str("origin-line"))]);
    if (rc == 0)
        rc = pl_config_read_web_lists(config, why);
    return rc != 0 || config->is_cache ? rc : check_combination(config, why);
}

int pl_config_read(struct pl_config *config, int arg_count, char *const *args, char *const *environment,
                   struct pl_reason *why)
{
    *config = (struct pl_config){ 0 };
    return read_all(config, arg_count, args, environment, why);
}

int pl_config_read_local(struct pl_config *config, struct pl_local_mode mode, int arg_count,
                         char *const *args, char *const *environment, struct pl_reason *why)
{
    *config = (struct pl_config){ .local = mode };
    return read_all(config, arg_count, args, environment, why);
}

int pl_config_read_cache(struct pl_config *config, int arg_count, char *const *args, char *const *environment,
                         struct pl_reason *why)
{
    *config = (struct pl_config){ .is_cache = true };
    return read_all(config, arg_count, args, environment, why);
}

static int check_private(const char *what, const char *path, struct pl_reason *why)
{
    if (path == NULL || !pl_file_is_open_to_all(path))
        return 0;
    return pl_reason_set(why, PL_ECONFIG, "all users of this machine may read or write %s: run chmod o-rw %s",
                         what, path);
}

/* A certificate in the key's place is public, and has a better message. */
static int check_tls_key(const char *chain_path, const char *key_path, struct pl_reason *why)
{
    int rc = check_private("the key of --tls-key", key_path, why);
    struct pl_tls_keys *keys;

    if (rc == 0 || chain_path == NULL ||
        pl_tls_keys_new_client(key_path, &keys, &(struct pl_reason){ 0 }) != 0)
        return rc;
    pl_tls_keys_free(keys);
    if (pl_tls_keys_new_server(chain_path, key_path, &keys, why) == 0)
        pl_tls_keys_free(keys);
    return rc;
}

int pl_config_check_secrets(const struct pl_config *config, struct pl_reason *why)
{
    int rc =
        check_private("a configuration with access keys", config->file_has_keys ? config->file : NULL, why);

    if (rc == 0)
        rc = check_tls_key(config->server.tls_cert, config->server.tls_key, why);
    return rc != 0 || config->is_cache
               ? rc
               : check_private("the file of --script-settings", config->engine.script_settings, why);
}

int pl_config_check_empty(const struct pl_config *config, struct pl_reason *why)
{
    static const char *const protections[] = { "access-keys",    "keys-file", "tls-cert",  "tls-key",
                                               "cluster-secret", "region-ca", "origin-ca", "script-ca" };

    for (size_t i = 0; i < sizeof protections / sizeof protections[0]; i++) {
        int key = find(config->is_cache, pl_str(protections[i]));

        if (key != PL_CONFIG_COUNT && config->origins[key] > PL_CONFIG_FILE && config->texts[key][0] == '\0')
            return pl_reason_set(why, PL_ECONFIG,
                                 "%s is empty, which would switch this protection off: give it a value, or "
                                 "%s (from the %s)",
                                 protections[i],
                                 config->origins[key] == PL_CONFIG_FLAG ? "leave the flag out"
                                                                        : "unset the variable",
                                 origin_names[config->origins[key]]);
    }
    return 0;
}

/* --- settings without an effect --- */

/* 0: it is not known yet. */
static enum pl_modes find_mode(const struct pl_config *config, struct pl_cluster *cluster)
{
    struct pl_roster roster;

    if (config->is_cache)
        return PL_MODE_CACHE;
    if (config->server.in_memory)
        return PL_MODE_MEMORY;
    if (cluster == NULL)
        return config->local.imitates_local ? PL_MODE_LOCAL : PL_MODE_SINGLE;
    pl_cluster_roster(cluster, &roster);
    if (roster.each[0].status.has_ring)
        return PL_MODE_RING;
    return roster.standing.whole ? PL_MODE_CLUSTER : 0;
}

static const char *describe_mode(enum pl_modes mode)
{
    switch (mode) {
    case PL_MODE_MEMORY:
        return "a server in memory";
    case PL_MODE_LOCAL:
        return "perilune local";
    case PL_MODE_CLUSTER:
        return "a cluster whose ring is still off";
    case PL_MODE_RING:
        return "a ring";
    case PL_MODE_CACHE:
        return "a cache";
    default:
        return "a single server";
    }
}

/* A file from --print-config has all settings, so the default counts only if a flag gives it. */
static bool is_chosen(const struct pl_config *config, int key)
{
    return config->origins[key] == PL_CONFIG_FLAG || strcmp(config->texts[key], default_of(config, key)) != 0;
}

static void add_name(struct pl_buf *names, int key)
{
    pl_buf_append_format(names, "%s--%s", names->len > 0 ? ", " : "", settings[key].name);
}

static void log_names(const struct pl_logger *logger, enum pl_log_level level, enum pl_modes mode,
                      struct pl_buf *names)
{
    if (names->len > 0)
        pl_log(logger, level, "settings have no effect", "%s does not use %.*s", describe_mode(mode),
               (int)names->len, names->data);
    pl_buf_deinit(names);
}

/* Both commands share an environment on purpose, as in the container image. So a skipped setting is no warning. */
bool pl_config_log_unused(const struct pl_config *config, struct pl_cluster *cluster,
                          const struct pl_logger *logger)
{
    enum pl_modes mode = find_mode(config, cluster);
    struct pl_buf chosen = { 0 }, skipped = { 0 };

    if (mode == 0)
        return false;
    for (int i = 0; i < PL_CONFIG_COUNT; i++) {
        if (config->is_skipped[i])
            add_name(&skipped, i);
        else if ((settings[i].modes & mode) == 0 && is_chosen(config, i))
            add_name(&chosen, i);
    }
    log_names(logger, PL_LOG_WARN, mode, &chosen);
    log_names(logger, PL_LOG_INFO, mode, &skipped);
    return true;
}

/* --- printing --- */

/* Keys are shown by their ids only: the printed text may be copied to places where no secret should be. */
static void print_keys(const struct pl_config *config, const char *name, FILE *out)
{
    const struct pl_access_keys *keys = &config->clients.access_keys;

    fprintf(out, "%s%s = ", keys->count > 0 ? "# " : "", name);
    for (uint32_t i = 0; i < keys->count; i++)
        fprintf(out, "%s%.*s:***", i > 0 ? "," : "", (int)keys->keys[i].id.len, keys->keys[i].id.data);
}

/* Paths may look like anything, and names like a token. The other texts are checked only when the program starts. */
static bool may_hold_secret(const struct pl_setting *setting, const char *text)
{
    if (setting->kind != PL_SETTING_TEXT || strstr("FILE DIR", setting->argument) != NULL ||
        (strcmp(setting->argument, "NAME") == 0 && strchr(text, ':') == NULL))
        return false;
    return pl_config_looks_secret(pl_str(text)) ||
           (strcmp(setting->argument, "ID") == 0 && strchr(text, ':') != NULL);
}

void pl_config_print(const struct pl_config *config, FILE *out)
{
    for (int i = 0; i < PL_CONFIG_COUNT; i++) {
        if (!applies(config->is_cache, i))
            continue;
        if (settings[i].kind == PL_SETTING_ACCESS_KEYS)
            print_keys(config, settings[i].name, out);
        else if (may_hold_secret(&settings[i], config->texts[i]))
            fprintf(out, "# %s = ***", settings[i].name);
        else
            pl_config_line_write(out, settings[i].name, config->texts[i]);
        fprintf(out, "  # %s", origin_names[config->origins[i]]);
        if (config->origins[i] == PL_CONFIG_FILE)
            fprintf(out, " %s", config->file);
        fputc('\n', out);
    }
}

/* The headings of `perilune help serve`. The last one takes the settings that no other lists. */
static const struct {
    const char *heading;
    const char *names; /* each has a space before and after it */
} groups[] = {
    { "Common", " scripts watch data in-memory seed seed-var listen http " },
    { "Access",
      " tls-cert tls-key access access-keys line-access eval keys-file watch-secrets http-origins console " },
    { "Gateway", " gateway gateway-files gateway-origins gateway-proxies gateway-rate gateway-body-bytes "
                 "gateway-connections " },
    { "Monitoring", " log-format log-level slow-ms log-rejected admin " },
    { "Storage", " partitions sync memory-mb text-memory-mb vector-memory-mb archive-keep-mb hold compress "
                 "runs runs-after-bytes"
                 " scrub-every-s clock-settle-s ttl-sweep-ms stream-retention-ms " },
    { "Connections", " io-threads max-connections max-line-bytes max-in-flight client-memory-mb idle-timeout "
                     "stall-timeout drain-timeout io-uring " },
    { "Lua", " script-time-ms script-memory-mb script-settings script-hosts script-proxy script-ca "
             "trigger-threads "
             "trigger-time-ms task-threads task-time-ms " },
    { "DynamoDB API and DAX",
      " dax advertise-dax account table-delay-ms provisioned-throughput item-collection-bytes " },
    { "Cluster",
      " peer join bootstrap-expect advertise advertise-peer found rejoin name cluster-secret voters "
      "copy-bytes-per-second election-timeout-ms " },
    { "Ring", " zone ring replace-after-s balance-window-s balance-min-writes index-wait-ms groups " },
    { "Regions", " region regions region-user region-ca tombstone-round-ms " },
    { "Other", "" },
};
enum { GROUP_COUNT = sizeof groups / sizeof groups[0] };

static int group_of(const struct pl_setting *setting)
{
    char word[64];
    int group = 0;

    snprintf(word, sizeof word, " %s ", setting->name);
    while (group < GROUP_COUNT - 1 && strstr(groups[group].names, word) == NULL)
        group++;
    return group;
}

static void print_flag(const struct pl_setting *setting, FILE *out)
{
    char flag[64];

    snprintf(flag, sizeof flag, "--%s %s", setting->name, setting->argument);
    fprintf(out, "  %-44s %s", flag, setting->help);
    if (*setting->fallback != '\0')
        fprintf(out, " [%s]", setting->fallback);
    fputc('\n', out);
}

static void print_file_flags(bool is_cache, FILE *out)
{
    fprintf(out, "  %-44s configuration file with key = value lines [%s]\n", "--config FILE",
            default_file(is_cache));
    fprintf(out, "  %-44s %s\n", "--print-config", "print every setting and its source, then exit");
}

void pl_config_print_flags(FILE *out)
{
    for (int group = 0; group < GROUP_COUNT; group++) {
        int count = 0;

        for (int i = 0; i < PL_CONFIG_SERVE_COUNT; i++) {
            if (group_of(&settings[i]) != group)
                continue;
            if (count++ == 0)
                fprintf(out, "\n%s:\n", groups[group].heading);
            print_flag(&settings[i], out);
        }
        if (group == 0) {
            print_file_flags(false, out);
            fputs("\nExamples:\n"
                  "  $ perilune serve --scripts tables --watch\n"
                  "  $ perilune serve --in-memory --http 127.0.0.1:8001\n",
                  out);
        }
    }
}

void pl_config_print_cache_flags(FILE *out)
{
    for (int n = 0; n < PL_CONFIG_COUNT; n++) {
        int i = (n + PL_CONFIG_SERVE_COUNT) % PL_CONFIG_COUNT; /* its own come first */

        if (applies(true, i))
            print_flag(&settings[i], out);
    }
    print_file_flags(true, out);
}

void pl_config_deinit(struct pl_config *config)
{
    for (int i = 0; i < PL_CONFIG_COUNT; i++)
        free(config->texts[i]);
    free((void *)config->clients.access_keys.keys);
    free(config->file);
    *config = (struct pl_config){ 0 };
}
