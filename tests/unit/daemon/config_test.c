/* SPDX-License-Identifier: MIT */
#include "daemon/config.h"

#include "test.h"

#include <unistd.h>

static struct pl_config config;
static struct pl_reason why;

static int read_config(char *const *args, char *const *environment)
{
    int count = 0;

    while (args[count] != NULL)
        count++;
    pl_config_deinit(&config);
    why.text[0] = '\0';
    return pl_config_read(&config, count, args, environment, &why);
}

/* A list of strings, as main() has them. */
#define LIST(...) ((char *[]){ __VA_ARGS__, NULL })
#define NOTHING   ((char *[]){ NULL })

/* A file of settings in a place of its own. */
static char *write_file(const char *text)
{
    static char path[64];
    int fd;

    strcpy(path, "/tmp/perilune-config-XXXXXX");
    fd = mkstemp(path);
    CHECK(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
    close(fd);
    return path;
}

/* Does --print-config have this line? */
static bool shows(const char *line)
{
    char *text = NULL, wanted[256];
    size_t len;
    FILE *out = open_memstream(&text, &len);
    bool found;

    CHECK(out != NULL);
    pl_config_print(&config, out);
    fclose(out);
    snprintf(wanted, sizeof wanted, "%s\n", line);
    found = strstr(text, wanted) != NULL;
    free(text);
    return found;
}

static void defaults_are_those_of_the_manual(void)
{
    CHECK(read_config(NOTHING, NOTHING) == 0);
    CHECK(strcmp(config.server.listen.host, "127.0.0.1") == 0 && config.server.listen.port == 7890);
    CHECK(config.server.log_format == PL_LOG_TEXT && config.server.log_level == PL_LOG_INFO);
    CHECK(config.engine.scripts == NULL && strcmp(config.engine.path, "perilune.data") == 0);
    CHECK(config.engine.partitions == 64 && config.engine.sync.mode == PL_SYNC_ALWAYS);
    CHECK(config.clients.line_bytes_max == 16 << 20);
    CHECK(shows("data = perilune.data  # default"));
}

/* An embedding program and a test name only what they want otherwise. */
static void zeroed_settings_of_the_engine_are_its_defaults(void)
{
    struct pl_engine_settings settings = { 0 };

    CHECK(read_config(NOTHING, NOTHING) == 0);
    pl_engine_settings_complete(&settings);
    CHECK(settings.script_memory_bytes == 64 << 20 && settings.stream_retention_ms == 24 * 60 * 60 * 1000);
    settings.path = config.engine.path;
    settings.region = config.engine.region;   /* the engine uses it only together with `regions` */
    settings.account = config.engine.account; /* a server passes on that of its API */
    CHECK(memcmp(&settings, &config.engine, sizeof settings) == 0);
    settings.ttl_sweep_ms = 1; /* less than a flag may say */
    pl_engine_settings_complete(&settings);
    CHECK(settings.ttl_sweep_ms == 1);
}

static void a_field_has_the_unit_of_its_name(void)
{
    CHECK(read_config(LIST("--script-memory-mb", "3", "--idle-timeout", "7", "--log-level", "error"),
                      NOTHING) == 0);
    CHECK(config.engine.script_memory_bytes == 3 << 20 && config.clients.idle_timeout_ms == 7000);
    CHECK(config.server.log_level == PL_LOG_ERROR);
}

static void flag_wins_over_environment_over_file_key_by_key(void)
{
    char *path = write_file("# a comment\n\ndata = from-file\nio-threads=3\n  max-connections =  7  \n");
    char line[128];

    CHECK(read_config(LIST("--config", path, "--data", "from-flag"),
                      LIST("HOME=/", "PERILUNE_DATA=from-environment", "PERILUNE_IO_THREADS=5")) == 0);
    CHECK(strcmp(config.engine.path, "from-flag") == 0 && shows("data = from-flag  # flag"));
    CHECK(config.server.io_threads == 5 && shows("io-threads = 5  # environment"));
    snprintf(line, sizeof line, "max-connections = 7  # file %s", path);
    CHECK(config.clients.connections_max == 7 && shows(line));
    unlink(path);
}

static void the_environment_may_name_the_file(void)
{
    char *path = write_file("sync = interval:250\n"), variable[128];

    snprintf(variable, sizeof variable, "PERILUNE_CONFIG=%s", path);
    CHECK(read_config(NOTHING, LIST(variable)) == 0);
    CHECK(config.engine.sync.mode == PL_SYNC_INTERVAL && config.engine.sync.interval_ms == 250);
    CHECK(config.engine.item_collection_bytes == UINT64_C(10) << 30);
    CHECK(read_config(NOTHING, LIST("PERILUNE_CONFIG=")) == PL_ECONFIG);
    CHECK(strstr(why.text, "PERILUNE_CONFIG is empty") != NULL);
    unlink(path);
}

static void a_cache_skips_the_settings_of_a_server_only_in_the_file_that_the_environment_names(void)
{
    char *path = write_file("data = /data\nmax-connections = 7\n"), variable[128];

    snprintf(variable, sizeof variable, "PERILUNE_CONFIG=%s", path);
    pl_config_deinit(&config);
    CHECK(pl_config_read_cache(&config, 0, NOTHING, LIST(variable), &why) == 0);
    CHECK(config.clients.connections_max == 7);
    pl_config_deinit(&config);
    CHECK(pl_config_read_cache(&config, 2, LIST("--config", path), LIST(variable), &why) == PL_ECONFIG);
    unlink(path);
}

static void a_secret_in_the_wrong_place_is_not_shown(void)
{
    static char *const refused[] = { "--line-access", "--listen", "--io-threads", "--keys-file",
                                     "--tls-key" };
    static char *const secrets[] = { "app:s3cret-word", "s3cret0123456789abcdef0123456789ab",
                                     "http://a:s3cret@b" };

    for (size_t s = 0; s < sizeof secrets / sizeof secrets[0]; s++) {
        for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
            CHECK(read_config(LIST(refused[i], secrets[s]), NOTHING) == PL_ECONFIG);
            CHECK(strstr(why.text, refused[i] + 2) != NULL && strstr(why.text, "s3cret") == NULL);
        }
        CHECK(read_config(LIST("--config", secrets[s]), NOTHING) == PL_ECONFIG);
        CHECK(strstr(why.text, "cannot open ***") != NULL);
        CHECK(read_config(LIST("--region-user", secrets[s], "--regions", secrets[s]), NOTHING) == 0);
        CHECK(shows("# region-user = ***  # flag") && shows("# regions = ***  # flag"));
    }
    CHECK(read_config(LIST("--name", secrets[0]), NOTHING) == 0 && shows("# name = ***  # flag"));
    CHECK(read_config(LIST("--http-origins", "http://[::1]:65535,https://a.example"), NOTHING) == 0);
    CHECK(shows("http-origins = http://[::1]:65535,https://a.example  # flag"));
    CHECK(read_config(LIST("--http-origins", "https://a.example/"), NOTHING) == PL_ECONFIG);
}

static void a_file_that_is_yet_to_be_created_may_have_any_name(void)
{
    pl_config_deinit(&config);
    CHECK(pl_config_read_cache(&config, 2, LIST("--dax-names", "cache@eu/names"), NOTHING, &why) == 0);
}

static void a_key_that_nobody_knows_is_fatal_wherever_it_stands(void)
{
    char *path = write_file("data = x\nmax-conections = 7\n");

    CHECK(read_config(LIST("--max-conections", "7"), NOTHING) == PL_EINVALID);
    CHECK(strstr(why.text, "no flag --max-conections") != NULL);
    CHECK(read_config(NOTHING, LIST("PERILUNE_MAX_CONECTIONS=7")) == PL_ECONFIG);
    CHECK(strstr(why.text, "PERILUNE_MAX_CONECTIONS") != NULL);
    CHECK(read_config(LIST("--config", path), NOTHING) == PL_ECONFIG);
    CHECK(strstr(why.text, ":2: there is no setting 'max-conections'") != NULL);
    unlink(path);
}

static void a_wrong_value_is_told_with_where_it_stands(void)
{
    static const struct {
        const char *flag, *value, *sentence;
    } cases[] = {
        { "--listen", "7890", "listen: expected HOST:PORT" },
        { "--listen", "host:70000", "found 'host:70000' (from the flag)" },
        { "--partitions", "48", "partitions: expected a power of two" },
        { "--partitions", "8192", "power of two from 1 to 4096" },
        { "--io-threads", "-1", "a whole number from 0 to 256, found '-1'" },
        { "--max-connections", "4294967297", "a whole number from 1 to 1000000" },
        { "--item-collection-bytes", "0", "a whole number from 1 to 1125899906842624" },
        { "--item-collection-bytes", "1125899906842625", "item-collection-bytes: expected" },
        { "--sync", "interval:", "always, never or interval:MS" },
        { "--sync", "sometimes", "found 'sometimes'" },
        { "--sync", "interval:3600001", "interval:MS (1 to 3600000)" },
        { "--script-memory-mb", "65537", "a whole number from 1 to 65536" },
        { "--stall-timeout", "1s", "stall-timeout: expected a whole number" },
        { "--log-level", "warning", "expected debug|info|warn|error, found 'warning'" },
        { "--log-level", "", "expected debug|info|warn|error, found ''" },
        { "--log-format", "xml", "expected text|json, found 'xml'" },
        { "--data", "", "data: expected a path" },
        { "--http", "8000", "http: expected HOST:PORT" },
        { "--access-keys", "id", "access-keys: expected ID:SECRET, or several" },
        { "--access-keys", "id:", "access-keys: expected ID:SECRET" },
        { "--access-keys", "a:b,:c", "access-keys: expected ID:SECRET" },
        { "--access-keys", "a:b,,c:d", "access-keys: expected ID:SECRET" },
        { "--access-keys", "my app:b", "an ID has no blank and no slash" },
        { "--access-keys", "a:b,c/d:e", "an ID has no blank and no slash" },
        { "--region", "US \"east\"", "region: expected a name such as us-east-1" },
        { "--account", "12345678901", "account: expected 12 digits" },
        { "--account", "1234567890123", "account: expected 12 digits" },
        { "--account", "12345678901a", "account: expected 12 digits" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        int rc = read_config(LIST((char *)cases[i].flag, (char *)cases[i].value), NOTHING);

        CHECK_MSG(rc == PL_ECONFIG && strstr(why.text, cases[i].sentence) != NULL, "%s %s: %s", cases[i].flag,
                  cases[i].value, why.text);
    }
}

static void the_http_api_may_be_elsewhere_or_off(void)
{
    CHECK(read_config(NOTHING, NOTHING) == 0);
    CHECK(strcmp(config.server.http.host, "127.0.0.1") == 0 && config.server.http.port == 8000);
    CHECK(config.clients.access_keys.count == 0 && pl_bytes_equal(config.engine.region, pl_str("us-east-1")));
    CHECK(pl_bytes_equal(config.http.account, pl_str("000000000000")));
    CHECK(read_config(LIST("--account", "123456789012"), NOTHING) == 0);
    CHECK(pl_bytes_equal(config.http.account, pl_str("123456789012")));
    CHECK(read_config(LIST("--http", "[::]:80"), NOTHING) == 0);
    CHECK(strcmp(config.server.http.host, "::") == 0 && config.server.http.port == 80);
    CHECK(read_config(LIST("--http", "off"), NOTHING) == 0 && config.server.http.host[0] == '\0');
}

static void keys_are_a_list_and_secrets_are_told_to_nobody(void)
{
    const struct pl_access_key *keys;
    char *text = NULL;
    size_t len;
    FILE *out;

    CHECK(read_config(NOTHING, LIST("PERILUNE_ACCESS_KEYS=AKID:se/cr+et:1, B:c ")) == 0);
    CHECK(config.clients.access_keys.count == 2);
    keys = config.clients.access_keys.keys;
    CHECK(pl_bytes_equal(keys[0].id, pl_str("AKID")));
    CHECK(pl_bytes_equal(keys[0].secret, pl_str("se/cr+et:1")));
    CHECK(pl_bytes_equal(keys[1].id, pl_str("B")));
    CHECK(pl_bytes_equal(keys[1].secret, pl_str("c")));
    out = open_memstream(&text, &len);
    CHECK(out != NULL);
    pl_config_print(&config, out);
    fclose(out);
    CHECK(strstr(text, "\n# access-keys = AKID:***,B:***  # environment\n") != NULL &&
          strstr(text, "se/cr") == NULL);
    free(text);
    CHECK(read_config(LIST("--access-keys", "a:b,secret"), NOTHING) == PL_ECONFIG);
    CHECK(strstr(why.text, "secret") == NULL);
}

static void a_flag_needs_its_value(void)
{
    CHECK(read_config(LIST("--data"), NOTHING) == PL_EINVALID);
    CHECK(read_config(LIST("data", "x"), NOTHING) == PL_EINVALID);
    CHECK(read_config(LIST("--data=x=y", "--print-config", "--io-threads=2"), NOTHING) == 0);
    CHECK(strcmp(config.engine.path, "x=y") == 0 && config.print && config.server.io_threads == 2);
    CHECK(read_config(LIST("--config", "/no/such/file"), NOTHING) == PL_ECONFIG);
}

static void a_flag_that_says_yes_or_no_may_stand_alone(void)
{
    CHECK(read_config(LIST("--found", "--data", "d"), NOTHING) == 0);
    CHECK(config.cluster.found == 1 && strcmp(config.engine.path, "d") == 0);
    CHECK(read_config(LIST("--data", "d", "--found"), NOTHING) == 0 && config.cluster.found == 1);
    CHECK(read_config(LIST("--found", "no"), LIST("PERILUNE_FOUND=yes")) == 0 && config.cluster.found == 0);
    CHECK(read_config(LIST("--found", "perhaps"), NOTHING) == PL_ECONFIG);
}

static void addresses_have_a_host_and_a_port(void)
{
    struct pl_address address;
    char text[PL_ADDRESS_TEXT_MAX];

    CHECK(pl_address_parse("[::1]:0", &address, NULL) == 0 && strcmp(address.host, "::1") == 0 &&
          address.port == 0);
    pl_address_format(&address, text);
    CHECK(strcmp(text, "[::1]:0") == 0);
    CHECK(pl_address_parse("::1:80", &address, NULL) == PL_ECONFIG);
    CHECK(pl_address_parse("host:", &address, NULL) == PL_ECONFIG);
    CHECK(pl_address_parse(":80", &address, NULL) == PL_ECONFIG);
    CHECK(pl_address_parse("host:80x", &address, NULL) == PL_ECONFIG);
}

/* What --print-config says, to be freed. */
static char *printed(void)
{
    char *text = NULL;
    size_t len;
    FILE *out = open_memstream(&text, &len);

    CHECK(out != NULL);
    pl_config_print(&config, out);
    fclose(out);
    return text;
}

/* Read a file of this text; 0 or the error. */
static int read_text(const char *text)
{
    char *path = write_file(text);
    int rc = read_config(LIST("--config", path), NOTHING);

    unlink(path);
    return rc;
}

static void a_printed_configuration_can_be_read_back(void)
{
    static const char *const paths[] = {
        "plain",
        "with a blank",
        " at its ends ",
        "a #hash",
        "#hash",
        "a#hash",
        "\"",
        "'",
        "'a' \"b\" # c",
        "a=b",
        "C:\\new",
        "no\xC2\xA0"
        "break",
        "\xC2\xA0",
    };
    char *text;

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        CHECK(read_config(LIST("--data", (char *)paths[i], "--access-keys", "a:b", "--io-threads", "3"),
                          NOTHING) == 0);
        text = printed();
        CHECK_MSG(read_text(text) == 0, "%s: %s", text, why.text);
        free(text);
        CHECK_MSG(strcmp(config.engine.path, paths[i]) == 0, "%s became %s", paths[i], config.engine.path);
        CHECK(config.server.io_threads == 3 && config.clients.access_keys.count == 0);
    }
}

/* Nothing that a value holds becomes another setting. */
static void a_value_that_fits_no_line_is_printed_as_a_comment(void)
{
    char *text;

    CHECK(read_config(LIST("--data", "a\nhttp = off\rb"), NOTHING) == 0);
    CHECK(shows("# data = a?http = off?b  # flag"));
    CHECK(read_config(LIST("--data", "caf\xE9"), NOTHING) == 0);
    text = printed();
    CHECK_MSG(read_text(text) == 0, "%s", why.text);
    free(text);
    CHECK(strcmp(config.engine.path, "perilune.data") == 0 && config.server.http.port == 8000);
}

static void a_file_may_have_comments_quotes_and_any_line_ends(void)
{
    CHECK(read_text("\xEF\xBB\xBF"
                    "data=a#b # c\r\n\tscripts\xC2\xA0=\xC2\xA0'# it''s \" '#\r\n# caf\xE9\n") == 0);
    CHECK(strcmp(config.engine.path, "a#b") == 0 && strcmp(config.engine.scripts, "# it's \" ") == 0);
    CHECK(read_text("data = a\rio-threads = 2 #\rregion = \"x\"\r#") == 0);
    CHECK(strcmp(config.engine.path, "a") == 0 && config.server.io_threads == 2 &&
          config.engine.region.len == 1);
    CHECK(read_text("access-keys = a:b,\xC2\xA0"
                    "c:d\nscripts = # none\n") == 0);
    CHECK(pl_bytes_equal(config.clients.access_keys.keys[1].id, pl_str("c")) &&
          config.engine.scripts == NULL);
    CHECK(read_text("") == 0 && read_text("\xEF\xBB\xBF") == 0);
}

static void a_file_that_cannot_be_read_is_refused_with_the_cause(void)
{
    static const struct {
        const char *text, *sentence;
    } cases[] = {
        { "\n\ndata = caf\xE9\n", ":3: the value is not UTF-8: please save the file as UTF-8" },
        { "data = \"a\n", ":1: the value begins with \" and does not end with it" },
        { "data = '\n", ":1: the value begins with ' and does not end with it" },
        { "data = 'a'b\n", ":1: there is more after the ' that ends the value" },
        { "[server]\n", ":1: expected key = value, found '[server]'" },
        { "data # = x\n", ":1: expected key = value, found 'data'" },
        { "\nlog_level = info\n", ":2: there is no setting 'log_level': did you mean log-level?" },
        { "\n\nsync = sometimes\n",
          ":3: sync: expected always, never or interval:MS (1 to 3600000), found 'sometimes' "
          "(from the file)" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        CHECK_MSG(read_text(cases[i].text) == PL_ECONFIG && strstr(why.text, cases[i].sentence) != NULL,
                  "%s: %s", cases[i].text, why.text);
    CHECK(read_text("access-keys = a:b,\nc:hidden\n") == PL_ECONFIG && strstr(why.text, "hidden") == NULL);
    CHECK(read_text("access-keys = 'a:b', 'c:hidden'\n") == PL_ECONFIG && strstr(why.text, "hidden") == NULL);
    CHECK(read_text("shop hidden read=Users\n") == PL_ECONFIG && strstr(why.text, "hidden") == NULL);
    CHECK(read_text("82d2hidden\n") == PL_ECONFIG && strstr(why.text, "hidden") == NULL);
    CHECK(read_text("hiddenhiddenhiddenhiddenhiddenhidden=\n") == PL_ECONFIG &&
          strstr(why.text, "hidden") == NULL);
    CHECK(read_text("data2 = x\n") == PL_ECONFIG && strstr(why.text, "'data2': did you mean data?") != NULL);
    CHECK(read_config(LIST("--config", "/tmp"), NOTHING) == PL_ECONFIG &&
          strstr(why.text, "cannot read /tmp") != NULL);
}

static void a_zero_byte_is_no_end_of_a_file(void)
{
    static char path[] = "/tmp/perilune-config-XXXXXX";
    int fd = mkstemp(path);

    CHECK(fd >= 0 && write(fd, "data = a\0b\n", 11) == 11);
    close(fd);
    CHECK(read_config(LIST("--config", path), NOTHING) == PL_ECONFIG);
    CHECK_MSG(strstr(why.text, "the file is not UTF-8") != NULL, "%s", why.text);
    unlink(path);
}

static void a_typing_error_is_told_with_the_name_that_was_meant(void)
{
    CHECK(read_config(LIST("--max_conections", "7"), NOTHING) == PL_EINVALID);
    CHECK_MSG(strstr(why.text, "did you mean --max-connections?") != NULL, "%s", why.text);
    CHECK(read_config(LIST("--pritn-config"), NOTHING) == PL_EINVALID);
    CHECK_MSG(strstr(why.text, "did you mean --print-config?") != NULL, "%s", why.text);
    CHECK(read_config(NOTHING, LIST("PERILUNE_TTL_SWEP_MS=5")) == PL_ECONFIG);
    CHECK_MSG(strstr(why.text, "did you mean PERILUNE_TTL_SWEEP_MS?") != NULL, "%s", why.text);
    CHECK(read_config(LIST("--port", "7"), NOTHING) == PL_EINVALID);
    CHECK_MSG(strstr(why.text, "no flag --port: see perilune help serve") != NULL, "%s", why.text);
}

static void addresses_of_services_are_no_settings(void)
{
    static char *const misspelt[] = { "PERILUNE_PORT=8000", "PERILUNE_HTTP_PORT=8000",
                                      "PERILUNE_SERVICE=x", "PERILUNE_HOST=10.0.0.7",
                                      "PERILUNE__DATA=x",   "PERILUNE_=x" };

    CHECK(read_config(NOTHING,
                      LIST("PERILUNE_SERVICE_HOST=10.0.0.7", "PERILUNE_SERVICE_PORT=7890",
                           "PERILUNE_SERVICE_PORT_HTTP=8000", "PERILUNE_PORT=tcp://10.0.0.7:7890",
                           "PERILUNE_PORT_7890_TCP=tcp://10.0.0.7:7890", "PERILUNE_PORT_7890_TCP_PROTO=tcp",
                           "PERILUNE_PORT_7890_TCP_PORT=7890", "PERILUNE_PORT_7890_TCP_ADDR=10.0.0.7",
                           "PERILUNE_HTTP_SERVICE_HOST=fd00::7",
                           "PERILUNE_HTTP_PORT_8000_TCP=tcp://[fd00::7]:8000",
                           "PERILUNE_HTTP_PORT=tcp://[fd00::7]:8000", "PERILUNE_NAME=/shop/perilune",
                           "PERILUNE_ENV_PERILUNE_SYNC=never", "PERILUNE_HTTP=off")) == 0);
    CHECK(config.server.http.host[0] == '\0' && config.cluster.node_name == NULL);
    CHECK(read_config(NOTHING, LIST("PERILUNE_NAME=left")) == 0 &&
          strcmp(config.cluster.node_name, "left") == 0);
    for (size_t i = 0; i < sizeof misspelt / sizeof misspelt[0]; i++)
        CHECK_MSG(read_config(NOTHING, LIST(misspelt[i])) == PL_ECONFIG, "%s", misspelt[i]);
}

static void every_setting_is_printed_with_its_origin(void)
{
    CHECK(read_config(LIST("--data", "d"), NOTHING) == 0);
    CHECK(shows("data = d  # flag") && shows("listen = 127.0.0.1:7890  # default"));
}

int main(void)
{
    RUN(defaults_are_those_of_the_manual);
    RUN(zeroed_settings_of_the_engine_are_its_defaults);
    RUN(a_field_has_the_unit_of_its_name);
    RUN(flag_wins_over_environment_over_file_key_by_key);
    RUN(the_environment_may_name_the_file);
    RUN(a_cache_skips_the_settings_of_a_server_only_in_the_file_that_the_environment_names);
    RUN(a_secret_in_the_wrong_place_is_not_shown);
    RUN(a_file_that_is_yet_to_be_created_may_have_any_name);
    RUN(a_key_that_nobody_knows_is_fatal_wherever_it_stands);
    RUN(a_wrong_value_is_told_with_where_it_stands);
    RUN(the_http_api_may_be_elsewhere_or_off);
    RUN(keys_are_a_list_and_secrets_are_told_to_nobody);
    RUN(a_flag_needs_its_value);
    RUN(a_flag_that_says_yes_or_no_may_stand_alone);
    RUN(addresses_have_a_host_and_a_port);
    RUN(every_setting_is_printed_with_its_origin);
    RUN(a_printed_configuration_can_be_read_back);
    RUN(a_value_that_fits_no_line_is_printed_as_a_comment);
    RUN(a_file_may_have_comments_quotes_and_any_line_ends);
    RUN(a_file_that_cannot_be_read_is_refused_with_the_cause);
    RUN(a_zero_byte_is_no_end_of_a_file);
    RUN(a_typing_error_is_told_with_the_name_that_was_meant);
    RUN(addresses_of_services_are_no_settings);
    pl_config_deinit(&config);
    return test_summary();
}
