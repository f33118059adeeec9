/* SPDX-License-Identifier: MIT */
#include "protocol/net/certificate.h"

#include <arpa/inet.h>

/* For TLS 1.2: only suites with forward secrecy and authenticated encryption, as in TLS 1.3. */
static const char old_cipher_suites[] = "ECDHE+AESGCM:ECDHE+CHACHA20";

static SSL_CTX *new_context(void)
{
    SSL_CTX *context;

    ERR_clear_error();
    context = SSL_CTX_new(TLS_method());
    if (context == NULL)
        return NULL;
    /* A resumed session would bypass a renewed certificate. */
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS); /* 34 KB of each idle connection */
    /* openssl.cnf may ask for a newer version. */
    if ((SSL_CTX_get_min_proto_version(context) >= TLS1_2_VERSION ||
         SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1) &&
        SSL_CTX_set_cipher_list(context, old_cipher_suites) == 1 && SSL_CTX_set_num_tickets(context, 0) == 1)
        return context;
    SSL_CTX_free(context);
    return NULL;
}

/* Frees `context`. The first error in OpenSSL's queue is the cause. */
static int refuse_file(SSL_CTX *context, const char *path, const char *expected, struct pl_reason *why)
{
    unsigned long error = ERR_get_error();
    const char *text = ERR_reason_error_string(error);

    ERR_clear_error();
    SSL_CTX_free(context);
    if (ERR_SYSTEM_ERROR(error))
        return pl_reason_set(why, PL_ECONFIG, "cannot read %s: %s", path, strerror(ERR_GET_REASON(error)));
    return pl_reason_set(why, PL_ECONFIG, "%s: expected %s (%s)", path, expected,
                         text == NULL ? "no reason" : text);
}

/* --- a server --- */

/* By default OpenSSL would ask at the terminal, and the server would wait for the answer. */
static int no_passphrase(char *to, int room, int is_writing, void *state)
{
    (void)is_writing;
    (void)state;
    memset(to, 0, (size_t)room);
    return -1;
}

/* Frees `context`. */
static int refuse_key(SSL_CTX *context, const char *chain_path, const char *key_path, struct pl_reason *why)
{
    struct pl_reason said;
    int rc = refuse_file(NULL, key_path, "a private key in PEM format, without a passphrase", &said);
    bool is_swapped = SSL_CTX_use_PrivateKey_file(context, chain_path, SSL_FILETYPE_PEM) == 1;

    ERR_clear_error();
    SSL_CTX_free(context);
    return pl_reason_set(why, rc, "tls-key: %s%s", said.text,
                         is_swapped ? ". Are tls-cert and tls-key swapped?" : "");
}

int pl_certificate_load(const char *chain_path, const char *key_path, SSL_CTX **out, struct pl_reason *why)
{
    SSL_CTX *context = new_context();

    if (context == NULL)
        return PL_ENOMEM;
    SSL_CTX_set_default_passwd_cb(context, no_passphrase);
    /* With the key first, each of the three checks fails only for its own reason. */
    if (SSL_CTX_use_PrivateKey_file(context, key_path, SSL_FILETYPE_PEM) != 1)
        return refuse_key(context, chain_path, key_path, why);
    if (SSL_CTX_use_certificate_chain_file(context, chain_path) != 1)
        return refuse_file(context, chain_path, "certificates in PEM format", why);
    if (SSL_CTX_check_private_key(context) != 1) {
        ERR_clear_error();
        SSL_CTX_free(context);
        return pl_reason_set(why, PL_ECONFIG, "the first certificate in %s does not match the key in %s",
                             chain_path, key_path);
    }
    *out = context;
    return 0;
}

static time_t seconds_of(const ASN1_TIME *date)
{
    struct tm parts = { 0 };

    return ASN1_TIME_to_tm(date, &parts) == 1 ? timegm(&parts) : 0;
}

struct validity {
    time_t from, until;
};

/* A client verifies every certificate of the chain. */
static struct validity validity_of(SSL_CTX *context)
{
    const X509 *own = SSL_CTX_get0_certificate(context);
    struct validity all = { seconds_of(X509_get0_notBefore(own)), seconds_of(X509_get0_notAfter(own)) };
    STACK_OF(X509) *chain = NULL;

    SSL_CTX_get0_chain_certs(context, &chain);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        time_t from = seconds_of(X509_get0_notBefore(sk_X509_value(chain, i)));
        time_t until = seconds_of(X509_get0_notAfter(sk_X509_value(chain, i)));

        all.from = from > all.from ? from : all.from;
        all.until = until < all.until ? until : all.until;
    }
    return all;
}

time_t pl_certificate_expiry(SSL_CTX *context)
{
    return validity_of(context).until;
}

const char *pl_certificate_check_dates(SSL_CTX *context, time_t now)
{
    struct validity validity = validity_of(context);

    if (now < validity.from)
        return "is not valid yet";
    return validity.until <= now ? "has expired" : NULL;
}

/* --- a client --- */

int pl_certificate_load_authorities(const char *path, SSL_CTX **out, struct pl_reason *why)
{
    SSL_CTX *context = new_context();

    if (context == NULL)
        return PL_ENOMEM;
    if (path == NULL && SSL_CTX_set_default_verify_paths(context) != 1)
        return refuse_file(context, "the system's certificate store", "certificates", why);
    if (path != NULL && SSL_CTX_load_verify_file(context, path) != 1)
        return refuse_file(context, path, "certificates in PEM format", why);
    *out = context;
    return 0;
}

bool pl_certificate_expect_host(SSL *ssl, const char *host)
{
    struct in6_addr address;
    bool is_address = inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;

    SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    if (is_address) /* RFC 6066 allows no address as the server's name */
        return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) == 1;
    /* An empty name would turn the check off. */
    return host[0] != '\0' && SSL_set1_host(ssl, host) == 1 &&
           SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, (void *)(uintptr_t)host) ==
               1;
}
