/* SPDX-License-Identifier: MIT */
#include "node/task/http_client.h"

#include "base/clock.h"
#include "base/timed_wait.h"
#include "node/task/authorities.h"
#include "node/task/url.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <strings.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

/* ---- loading libcurl -------------------------------------------------------------------------------- */

#define CURL_FUNCTIONS(X)                                                                                    \
    X(global_init)                                                                                           \
    X(version_info)                                                                                          \
    X(easy_init)                                                                                             \
    X(easy_reset)                                                                                            \
    X(easy_setopt)                                                                                           \
    X(easy_perform)                                                                                          \
    X(easy_getinfo)                                                                                          \
    X(easy_strerror)                                                                                         \
    X(easy_cleanup)                                                                                          \
    X(slist_append)                                                                                          \
    X(slist_free_all)
#define POINTER(name) __typeof__(curl_##name) *(name);
#define SYMBOL(name)  { "curl_" #name, &curl.name },

/* Shared by the whole process, as if it were linked with the library. */
static struct {
    CURL_FUNCTIONS(POINTER)
} curl;
static pthread_mutex_t load_lock = PTHREAD_MUTEX_INITIALIZER;
static bool loaded;
static bool shares_authorities;                  /* false: libcurl reads them itself, for each connection */
static struct pl_authorities system_authorities; /* as libcurl was built */

/* Other systems build libcurl with another library for TLS, or leave it to that library to find the authorities. */
static void find_authorities(void *library)
{
    const curl_version_info_data *built = curl.version_info(CURLVERSION_NOW);

    if (built->age < CURLVERSION_SEVENTH || built->cainfo == NULL || built->ssl_version == NULL)
        return;
    system_authorities = (struct pl_authorities){ .file = built->cainfo, .folder = built->capath };
    shares_authorities =
        pl_bytes_has_prefix(pl_str(built->ssl_version), pl_str("OpenSSL/")) && pl_authorities_bind(library);
}

static int open_library(struct pl_reason *why)
{
    static const struct {
        const char *name;
        void *pointer;
    } symbols[] = { CURL_FUNCTIONS(SYMBOL) };
    void *library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);

    for (size_t i = 0; i < sizeof symbols / sizeof *symbols; i++) {
        void *function = library == NULL ? NULL : dlsym(library, symbols[i].name);

        if (function == NULL)
            return pl_reason_set(why, PL_ECONFIG, "install the package libcurl4: %s", dlerror());
        memcpy(symbols[i].pointer, &function, sizeof function);
    }
    if (curl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        return pl_reason_set(why, PL_ECONFIG, "libcurl could not be initialized");
    find_authorities(library);
    return 0;
}

/* A failure is not remembered, so the package can be installed while the server runs. */
static int load(struct pl_reason *why)
{
    int rc;

    pthread_mutex_lock(&load_lock);
    rc = loaded ? 0 : open_library(why);
    loaded = rc == 0;
    pthread_mutex_unlock(&load_lock);
    return rc;
}

/* ---- the client ------------------------------------------------------------------------------------- */

int pl_http_client_check_settings(const char *hosts, const char *proxy, const char *ca_file,
                                  struct pl_reason *why)
{
    if (ca_file != NULL && access(ca_file, R_OK) != 0)
        return pl_reason_set(why, PL_ECONFIG, "--script-ca: cannot read %s: %s", ca_file, strerror(errno));
    if (proxy != NULL && pl_url_parse(pl_str(proxy), &(struct pl_url_host){ 0 }, NULL) != 0)
        return pl_reason_set(
            why, PL_ECONFIG,
            "--script-proxy: expected http://HOST:PORT or https://HOST:PORT, without a user name");
    return pl_url_check_hosts(hosts, proxy != NULL, why);
}

void pl_http_client_reset(struct pl_http_client *client)
{
    pl_buf_deinit(&client->request_headers);
    pl_buf_deinit(&client->headers);
    pl_buf_deinit(&client->body);
    client->status = 0;
    client->is_untrusted = client->was_not_sent = client->has_timed_out = false;
}

/* This closes the handle's connection, and forgets its host's addresses and its session of TLS. */
static void close_handle(void *handle)
{
    curl.easy_setopt(handle, CURLOPT_NOSIGNAL,
                     1L); /* otherwise libcurl changes how the process handles SIGPIPE */
    curl.easy_cleanup(handle);
}

static void close_origins(struct pl_http_client *client)
{
    while (client->origin_count > 0)
        close_handle(client->origins[--client->origin_count].curl);
    client->authorities_version = 0;
}

void pl_http_client_deinit(struct pl_http_client *client)
{
    pl_http_client_reset(client);
    close_origins(client);
    if (client->holds_authorities)
        pl_authorities_release();
    client->holds_authorities = false;
}

/* ---- request headers -------------------------------------------------------------------------------- */

static bool is_token(struct pl_bytes name)
{
    for (size_t i = 0; i < name.len; i++)
        if (name.data[i] <= ' ' || name.data[i] > '~' || strchr("\"(),/:;<=>?@[\\]{}", name.data[i]) != NULL)
            return false;
    return name.len > 0;
}

static bool has_control_character(struct pl_bytes value)
{
    for (size_t i = 0; i < value.len; i++)
        if (((uint8_t)value.data[i] < ' ' && value.data[i] != '\t') || value.data[i] == '\x7f')
            return true;
    return false;
}

int pl_http_client_add_header(struct pl_http_client *client, struct pl_bytes name, struct pl_bytes value,
                              struct pl_reason *why)
{
    /* With these a script could address another site on the same server, or hide a second request in a body. */
    static const char *const reserved[] = { "Host", "Content-Length", "Transfer-Encoding" };
    struct pl_buf *headers = &client->request_headers;

    if (headers->len + name.len + value.len > PL_HTTP_CLIENT_HEADERS_MAX)
        return pl_reason_set(why, PL_EINVALID, "the headers are larger than %d KB",
                             PL_HTTP_CLIENT_HEADERS_MAX >> 10);
    if (!is_token(name))
        return pl_reason_set(why, PL_EINVALID,
                             "a header's name is empty, or has a line break, space or separator");
    if (has_control_character(value))
        return pl_reason_set(why, PL_EINVALID, "a header's value has a line break or control character");
    for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
        if (name.len == strlen(reserved[i]) && strncasecmp(name.data, reserved[i], name.len) == 0)
            return pl_reason_set(why, PL_EINVALID, "the header %s is set automatically", reserved[i]);
    value = pl_bytes_trim(value);
    pl_buf_append_bytes(headers, name);
    pl_buf_append_bytes(headers,
                        pl_str(value.len > 0 ? ": " : ";")); /* libcurl's notation for an empty value */
    pl_buf_append_bytes(headers, value);
    pl_buf_append_byte(headers, '\0');
    return pl_buf_status(headers);
}

/* NULL: out of memory. */
static struct curl_slist *list_headers(const struct pl_buf *headers)
{
    struct curl_slist *list = curl.slist_append(NULL, "Expect:"); /* do not wait for 100 Continue */

    for (size_t at = 0; list != NULL && at < headers->len; at += strlen(headers->data + at) + 1) {
        if (curl.slist_append(list, headers->data + at) == NULL) {
            curl.slist_free_all(list);
            return NULL;
        }
    }
    return list;
}

/* ---- connections ------------------------------------------------------------------------------------ */

static struct pl_authorities authorities_of(const struct pl_http_client *client)
{
    return (struct pl_authorities){ .file =
                                        client->ca_file != NULL ? client->ca_file : system_authorities.file,
                                    .folder = system_authorities.folder };
}

/* libcurl calls this for each new connection with TLS, also to a proxy. */
static CURLcode install_authorities(CURL *handle, void *ssl_context, void *state)
{
    struct pl_http_client *client = state;
    struct pl_authorities authorities = authorities_of(client);

    (void)handle;
    if (client->authorities_version == 0)
        client->authorities_version = pl_authorities_version(&authorities);
    return pl_authorities_install(&authorities, client->authorities_version, ssl_context)
               ? CURLE_OK
               : CURLE_SSL_CACERT_BADFILE;
}

static uint64_t hash_origin(struct pl_bytes url, const struct pl_url_host *host)
{
    return XXH3_64bits_withSeed(url.data, (size_t)(host->name.data - url.data) + host->name.len, host->port);
}

/* The caller becomes the owner of the handle. */
static void *remove_origin(struct pl_http_client *client, uint32_t index)
{
    struct pl_http_origin *origin = &client->origins[index];
    void *handle = origin->curl;

    client->origin_count--;
    memmove(origin, origin + 1, (client->origin_count - index) * sizeof *origin);
    return handle;
}

/*
 * The input may be encrypted, so a closing message cannot be told from a harmless one, such as a ping of HTTP/2. Mistaking
 * a ping only costs a new connection.
 */
static bool may_be_closed(const struct pl_http_origin *origin)
{
    return origin->fd >= 0 && poll(&(struct pollfd){ .fd = origin->fd, .events = POLLIN }, 1, 0) != 0;
}

static uint64_t now_ns(void)
{
    struct pl_clock clock = pl_clock_system();

    return pl_clock_monotonic_ns(&clock);
}

/* Set `client->curl` to a handle that has a sound connection to the origin, or none. */
static int take_handle(struct pl_http_client *client, uint64_t origin_hash, uint32_t idle_ms_max)
{
    struct pl_authorities authorities = authorities_of(client);

    if (!client->holds_authorities)
        pl_authorities_hold();
    client->holds_authorities = true;
    if (client->authorities_version != 0 &&
        client->authorities_version != pl_authorities_version(&authorities))
        close_origins(client);
    for (uint32_t i = client->origin_count; i-- > 0;) {
        const struct pl_http_origin *origin = &client->origins[i];
        bool is_wanted = origin->hash == origin_hash;

        if (may_be_closed(origin) || (is_wanted && idle_ms_max != 0 && origin->fd >= 0 &&
                                      pl_timed_wait_passed(now_ns(), origin->idle_since_ns, idle_ms_max)))
            close_handle(remove_origin(client, i));
        else if (is_wanted)
            client->curl = remove_origin(client, i);
    }
    if (client->curl == NULL)
        client->curl = curl.easy_init();
    return client->curl == NULL ? PL_ENOMEM : 0;
}

/* A connection that has failed is not kept. Every retry would reach the one failing server behind a balancer, or a dead peer. */
static void keep_or_close_handle(struct pl_http_client *client, uint64_t origin_hash, CURLcode code)
{
    struct pl_http_origin origin = { .hash = origin_hash, .curl = client->curl, .idle_since_ns = now_ns() };
    struct stat status;

    client->curl = NULL;
    if (code != CURLE_OK || client->status >= 500 ||
        curl.easy_getinfo(origin.curl, CURLINFO_ACTIVESOCKET, &origin.fd) != CURLE_OK) {
        close_handle(origin.curl);
        return;
    }
    if (origin.fd >= 0 && fstat(origin.fd, &status) == 0)
        client->kept_inode = status.st_ino;
    curl.easy_reset(origin.curl);
    if (client->origin_count == PL_HTTP_CLIENT_ORIGINS_MAX)
        close_handle(remove_origin(client, 0));
    client->origins[client->origin_count++] = origin;
}

/* ---- the transfer ----------------------------------------------------------------------------------- */

/* Returning 0 makes libcurl end the transfer with CURLE_WRITE_ERROR. */
static size_t append_within(struct pl_buf *buf, struct pl_bytes bytes, size_t len_max)
{
    if (buf->len + bytes.len > len_max)
        return 0;
    pl_buf_append_bytes(buf, bytes);
    return buf->failed ? 0 : bytes.len;
}

static size_t receive_header(char *data, size_t size, size_t count, void *headers)
{
    struct pl_bytes line = pl_bytes(data, size * count);

    if (!pl_bytes_has_prefix(line, pl_str("HTTP/")))
        return append_within(headers, line, PL_HTTP_CLIENT_HEADERS_MAX);
    pl_buf_clear(headers); /* any headers so far belong to a 1xx response */
    return line.len;
}

static size_t body_bytes_max(const struct pl_http_client *client)
{
    return client->body_bytes_max != 0 ? client->body_bytes_max : PL_HTTP_CLIENT_BODY_MAX;
}

static size_t receive_body(char *data, size_t size, size_t count, void *state)
{
    struct pl_http_client *client = state;

    return append_within(&client->body, pl_bytes(data, size * count), body_bytes_max(client));
}

static int poll_cancelled(void *state, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                          curl_off_t sent)
{
    const struct pl_http_client *client = state;

    (void)to_receive, (void)received, (void)to_send, (void)sent;
    return client->is_cancelled(client->state);
}

#define SET(client, option, value) (curl.easy_setopt((client)->curl, CURLOPT_##option, value) == CURLE_OK)

/*
 * Over HTTP/2, a receiver may answer before it has read the body, and then end the stream (RFC 9113, section 8.1). Debian 12's
 * libcurl reports that as a failure. Only the releases from Debian 13's on get HTTP/2.
 */
static bool set_version(struct pl_http_client *client)
{
    return curl.version_info(CURLVERSION_NOW)->version_num >= 0x080E00 ||
           SET(client, HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
}

/* An empty proxy makes libcurl ignore http_proxy and similar environment variables. */
static bool set_policy(struct pl_http_client *client)
{
#if LIBCURL_VERSION_NUM >= 0x075700
    /* Otherwise a request that has timed out or is cancelled still waits for the thread that resolves its name. */
    (void)SET(client, QUICK_EXIT, 1L);
#endif
    return SET(client, PATH_AS_IS, 1L) && SET(client, FOLLOWLOCATION, 0L) && SET(client, PROXY, "") &&
           SET(client, NOSIGNAL, 1L) && SET(client, USERAGENT, "perilune/" PL_VERSION) &&
           SET(client, MAXCONNECTS, 1L) && set_version(client);
}

/* The options for a proxy fail if libcurl lacks HTTPS proxies. */
static bool set_authorities(struct pl_http_client *client)
{
    if (shares_authorities) {
        (void)SET(client, PROXY_CAINFO, (char *)NULL);
        (void)SET(client, PROXY_CAPATH, (char *)NULL);
        return SET(client, CAINFO, (char *)NULL) && SET(client, CAPATH, (char *)NULL) &&
               SET(client, SSL_CTX_FUNCTION, install_authorities) && SET(client, SSL_CTX_DATA, client);
    }
    if (client->ca_file == NULL)
        return true;
    (void)SET(client, PROXY_CAINFO, client->ca_file);
    return SET(client, CAINFO, client->ca_file);
}

/* Without NOPROXY, the variable no_proxy would override even a proxy that is named. */
static bool set_proxy(struct pl_http_client *client)
{
    if (client->proxy == NULL)
        return true;
    if (strcmp(client->proxy, PL_HTTP_CLIENT_PROXY_FROM_ENV) == 0)
        return SET(client, PROXY, (char *)NULL);
    return SET(client, PROXY, client->proxy) && SET(client, NOPROXY, "");
}

/* Sockets and proxies take the end of a body long before it has crossed a slow link. Meanwhile no progress can be seen. */
static long stall_timeout_of(const struct pl_http_client_request *request)
{
    enum { BUFFERED_BYTES_MAX = 1000000, SLOW_BYTES_PER_SECOND = 10000 };

    return request->stall_timeout_s +
           (long)(MIN(request->body.len, BUFFERED_BYTES_MAX) / SLOW_BYTES_PER_SECOND);
}

static bool set_stall_timeout(struct pl_http_client *client, const struct pl_http_client_request *request)
{
    return request->stall_timeout_s == 0 ||
           (SET(client, CONNECTTIMEOUT, (long)request->stall_timeout_s) && SET(client, LOW_SPEED_LIMIT, 1L) &&
            SET(client, LOW_SPEED_TIME, stall_timeout_of(request)));
}

static bool set_callbacks(struct pl_http_client *client)
{
    return SET(client, HEADERFUNCTION, receive_header) && SET(client, HEADERDATA, &client->headers) &&
           SET(client, WRITEFUNCTION, receive_body) && SET(client, WRITEDATA, client) &&
           SET(client, XFERINFOFUNCTION, poll_cancelled) && SET(client, XFERINFODATA, client) &&
           SET(client, NOPROGRESS, 0L);
}

static bool set_request(struct pl_http_client *client, const struct pl_http_client_request *request)
{
    if (request->body.data != NULL && !(SET(client, POSTFIELDSIZE_LARGE, (curl_off_t)request->body.len) &&
                                        SET(client, POSTFIELDS, request->body.data)))
        return false;
    return SET(client, URL, request->url.data) && SET(client, TIMEOUT_MS, (long)request->timeout_ms) &&
           (strcmp(request->method, "HEAD") == 0 ? SET(client, NOBODY, 1L)
                                                 : SET(client, CUSTOMREQUEST, request->method));
}

/*
 * libcurl calls this whenever it has a connection, and is about to send the request. When a kept connection closes without a
 * response, it would send the request again, though that may have had its effect.
 */
static int allow_once(void *state, char *remote_ip, char *local_ip, int remote_port, int local_port)
{
    unsigned *send_count = state;

    (void)remote_ip, (void)local_ip, (void)remote_port, (void)local_port;
    return ++*send_count == 1 ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

static CURLcode transfer(struct pl_http_client *client, const struct pl_http_client_request *request)
{
    unsigned send_count = 0;
    struct curl_slist *headers = list_headers(&client->request_headers);
    CURLcode code = CURLE_OUT_OF_MEMORY;

    if (headers != NULL && SET(client, HTTPHEADER, headers) && set_policy(client) &&
        set_authorities(client) && set_callbacks(client) && set_proxy(client) &&
        set_stall_timeout(client, request) && set_request(client, request) &&
        SET(client, PREREQFUNCTION, allow_once) && SET(client, PREREQDATA, &send_count))
        code = curl.easy_perform(client->curl);
    if (send_count > 1)
        code = CURLE_GOT_NOTHING;
    if (code == CURLE_OK)
        code = curl.easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &client->status);
    client->was_not_sent = send_count == 0;
    client->is_untrusted = code == CURLE_PEER_FAILED_VERIFICATION;
    client->has_timed_out = code == CURLE_OPERATION_TIMEDOUT;
    curl.slist_free_all(headers);
    return code;
}

/* libcurl's general message for a refused tunnel speaks only of a failure to receive. */
static int explain_other(const struct pl_http_client *client, CURLcode code, struct pl_reason *why)
{
    long status = 0;

    if (curl.easy_getinfo(client->curl, CURLINFO_HTTP_CONNECTCODE, &status) != CURLE_OK || status < 300)
        return pl_reason_set(why, PL_EIO, "%s", curl.easy_strerror(code));
    return pl_reason_set(why, PL_EIO, "%s (the proxy refused the connection with status %ld%s)",
                         curl.easy_strerror(code), status, status == 407 ? ": it asks for a password" : "");
}

/* libcurl's detailed messages quote the host, so only its general ones are used. */
static int explain(const struct pl_http_client *client, CURLcode code,
                   const struct pl_http_client_request *request, struct pl_reason *why)
{
    enum { TOO_LARGE = 100 }; /* CURLE_TOO_LARGE of 8.6, which may be loaded although the headers are older */

    switch ((int)code) {
    case CURLE_OPERATION_TIMEDOUT:
        if (request->timeout_ms == 0)
            return pl_reason_set(why, PL_EIO, "timed out after %ld s without progress",
                                 client->was_not_sent ? request->stall_timeout_s : stall_timeout_of(request));
        return pl_reason_set(why, PL_EIO, "timed out after %u ms", request->timeout_ms);
    case TOO_LARGE:
    case CURLE_WRITE_ERROR:
    case CURLE_OUT_OF_MEMORY: /* also libcurl's result for an endless header line, which must count as a failure */
        return pl_reason_set(why, PL_EIO,
                             "the response is too large: the limits are %zu MB of body and %d KB of headers",
                             body_bytes_max(client) >> 20, PL_HTTP_CLIENT_HEADERS_MAX >> 10);
    case CURLE_PEER_FAILED_VERIFICATION:
        return pl_reason_set(why, PL_EIO,
                             "the server's certificate is expired, for another host, or from an unknown "
                             "authority (see %s)",
                             client->ca_flag != NULL ? client->ca_flag : "--script-ca");
    default:
        return explain_other(client, code, why);
    }
}

int pl_http_client_send(struct pl_http_client *client, const struct pl_http_client_request *request,
                        struct pl_reason *why)
{
    struct pl_url_host host;
    uint64_t origin_hash;
    CURLcode code;
    int rc = pl_url_parse(request->url, &host, why);

    client->was_not_sent = true;
    if (rc != 0)
        return rc;
    if (!pl_url_is_allowed(&host, client->hosts) && (client->sender == NULL || client->hosts != NULL))
        return pl_reason_set(why, PL_EINVALID, "the URL's host is not allowed: add it to --script-hosts");
    if (client->sender != NULL) {
        client->was_not_sent = false;
        return client->sender->send(client->sender->state, client, request, why);
    }
    origin_hash = hash_origin(request->url, &host);
    rc = load(why);
    if (rc == 0)
        rc = take_handle(client, origin_hash, request->idle_ms_max);
    if (rc != 0)
        return rc;
    code = transfer(client, request);
    if (client->headers.failed || client->body.failed)
        rc = PL_ENOMEM;
    else if (code != CURLE_OK)
        rc = explain(client, code, request, why);
    keep_or_close_handle(client, origin_hash, code);
    return rc;
}

bool pl_http_client_take_header(struct pl_bytes *headers, struct pl_bytes *name, struct pl_bytes *value)
{
    while (headers->len > 0) {
        const char *line = headers->data, *end = memchr(line, '\n', headers->len), *colon;

        if (end == NULL)
            break;
        *headers = pl_bytes(end + 1, headers->len - (size_t)(end + 1 - line));
        colon = memchr(line, ':', (size_t)(end - line));
        if (colon == NULL)
            continue;
        if (end[-1] == '\r')
            end--;
        *name = pl_bytes(line, (size_t)(colon - line));
        *value = pl_bytes_trim(pl_bytes(colon + 1, (size_t)(end - colon - 1)));
        return true;
    }
    return false;
}
