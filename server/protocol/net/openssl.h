/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_NET_OPENSSL_H
#define PL_PROTOCOL_NET_OPENSSL_H

#include "base/error.h"

#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

/**
 * OpenSSL, which only TLS and clusters need. Loading it would cost every server a tenth of its start and a quarter of its
 * memory, so the program is not linked with it: pl_openssl_load() finds its functions. Those that are called stand here
 * twice, and once loaded they are called by their own names.
 */
#define PL_OPENSSL_MAP(X)                                                                                    \
    X(ASN1_TIME_to_tm)                                                                                       \
    X(BIO_clear_flags)                                                                                       \
    X(BIO_get_data)                                                                                          \
    X(BIO_meth_free)                                                                                         \
    X(BIO_meth_new)                                                                                          \
    X(BIO_meth_set_ctrl)                                                                                     \
    X(BIO_meth_set_read)                                                                                     \
    X(BIO_meth_set_write)                                                                                    \
    X(BIO_new)                                                                                               \
    X(BIO_set_data)                                                                                          \
    X(BIO_set_flags)                                                                                         \
    X(BIO_set_init)                                                                                          \
    X(ERR_clear_error)                                                                                       \
    X(ERR_get_error)                                                                                         \
    X(ERR_peek_error)                                                                                        \
    X(ERR_reason_error_string)                                                                               \
    X(EVP_sha256)                                                                                            \
    X(HMAC)                                                                                                  \
    X(OPENSSL_sk_num)                                                                                        \
    X(OPENSSL_sk_value)                                                                                      \
    X(SSL_CIPHER_find)                                                                                       \
    X(SSL_CTX_check_private_key)                                                                             \
    X(SSL_CTX_ctrl)                                                                                          \
    X(SSL_CTX_free)                                                                                          \
    X(SSL_CTX_get0_certificate)                                                                              \
    X(SSL_CTX_load_verify_file)                                                                              \
    X(SSL_CTX_new)                                                                                           \
    X(SSL_CTX_set_cipher_list)                                                                               \
    X(SSL_CTX_set_ciphersuites)                                                                              \
    X(SSL_CTX_set_default_passwd_cb)                                                                         \
    X(SSL_CTX_set_default_verify_paths)                                                                      \
    X(SSL_CTX_set_num_tickets)                                                                               \
    X(SSL_CTX_set_options)                                                                                   \
    X(SSL_CTX_set_psk_find_session_callback)                                                                 \
    X(SSL_CTX_set_psk_use_session_callback)                                                                  \
    X(SSL_CTX_use_PrivateKey_file)                                                                           \
    X(SSL_CTX_use_certificate_chain_file)                                                                    \
    X(SSL_SESSION_free)                                                                                      \
    X(SSL_SESSION_new)                                                                                       \
    X(SSL_SESSION_set1_master_key)                                                                           \
    X(SSL_SESSION_set_cipher)                                                                                \
    X(SSL_SESSION_set_protocol_version)                                                                      \
    X(SSL_ctrl)                                                                                              \
    X(SSL_free)                                                                                              \
    X(SSL_get0_param)                                                                                        \
    X(SSL_get_error)                                                                                         \
    X(SSL_get_ex_data)                                                                                       \
    X(SSL_get_verify_result)                                                                                 \
    X(SSL_get_state)                                                                                         \
    X(SSL_is_init_finished)                                                                                  \
    X(SSL_key_update)                                                                                        \
    X(SSL_new)                                                                                               \
    X(SSL_read_ex)                                                                                           \
    X(SSL_set1_host)                                                                                         \
    X(SSL_set_accept_state)                                                                                  \
    X(SSL_set_bio)                                                                                           \
    X(SSL_set_connect_state)                                                                                 \
    X(SSL_set_ex_data)                                                                                       \
    X(SSL_set_hostflags)                                                                                     \
    X(SSL_set_verify)                                                                                        \
    X(SSL_shutdown)                                                                                          \
    X(SSL_version)                                                                                           \
    X(SSL_write_ex)                                                                                          \
    X(TLS_method)                                                                                            \
    X(X509_VERIFY_PARAM_set1_ip_asc)                                                                         \
    X(X509_get0_notAfter)                                                                                    \
    X(X509_get0_notBefore)                                                                                   \
    X(X509_verify_cert_error_string)

#define PL_OPENSSL_FUNCTION(name) __typeof__(name) *name;
struct pl_openssl {
    PL_OPENSSL_MAP(PL_OPENSSL_FUNCTION)
};
extern struct pl_openssl pl_openssl;

#define ASN1_TIME_to_tm                       pl_openssl.ASN1_TIME_to_tm
#define BIO_clear_flags                       pl_openssl.BIO_clear_flags
#define BIO_get_data                          pl_openssl.BIO_get_data
#define BIO_meth_free                         pl_openssl.BIO_meth_free
#define BIO_meth_new                          pl_openssl.BIO_meth_new
#define BIO_meth_set_ctrl                     pl_openssl.BIO_meth_set_ctrl
#define BIO_meth_set_read                     pl_openssl.BIO_meth_set_read
#define BIO_meth_set_write                    pl_openssl.BIO_meth_set_write
#define BIO_new                               pl_openssl.BIO_new
#define BIO_set_data                          pl_openssl.BIO_set_data
#define BIO_set_flags                         pl_openssl.BIO_set_flags
#define BIO_set_init                          pl_openssl.BIO_set_init
#define ERR_clear_error                       pl_openssl.ERR_clear_error
#define ERR_get_error                         pl_openssl.ERR_get_error
#define ERR_peek_error                        pl_openssl.ERR_peek_error
#define ERR_reason_error_string               pl_openssl.ERR_reason_error_string
#define EVP_sha256                            pl_openssl.EVP_sha256
#define HMAC                                  pl_openssl.HMAC
#define OPENSSL_sk_num                        pl_openssl.OPENSSL_sk_num
#define OPENSSL_sk_value                      pl_openssl.OPENSSL_sk_value
#define SSL_CIPHER_find                       pl_openssl.SSL_CIPHER_find
#define SSL_CTX_check_private_key             pl_openssl.SSL_CTX_check_private_key
#define SSL_CTX_ctrl                          pl_openssl.SSL_CTX_ctrl
#define SSL_CTX_free                          pl_openssl.SSL_CTX_free
#define SSL_CTX_get0_certificate              pl_openssl.SSL_CTX_get0_certificate
#define SSL_CTX_load_verify_file              pl_openssl.SSL_CTX_load_verify_file
#define SSL_CTX_new                           pl_openssl.SSL_CTX_new
#define SSL_CTX_set_cipher_list               pl_openssl.SSL_CTX_set_cipher_list
#define SSL_CTX_set_ciphersuites              pl_openssl.SSL_CTX_set_ciphersuites
#define SSL_CTX_set_default_passwd_cb         pl_openssl.SSL_CTX_set_default_passwd_cb
#define SSL_CTX_set_default_verify_paths      pl_openssl.SSL_CTX_set_default_verify_paths
#define SSL_CTX_set_num_tickets               pl_openssl.SSL_CTX_set_num_tickets
#define SSL_CTX_set_options                   pl_openssl.SSL_CTX_set_options
#define SSL_CTX_set_psk_find_session_callback pl_openssl.SSL_CTX_set_psk_find_session_callback
#define SSL_CTX_set_psk_use_session_callback  pl_openssl.SSL_CTX_set_psk_use_session_callback
#define SSL_CTX_use_PrivateKey_file           pl_openssl.SSL_CTX_use_PrivateKey_file
#define SSL_CTX_use_certificate_chain_file    pl_openssl.SSL_CTX_use_certificate_chain_file
#define SSL_SESSION_free                      pl_openssl.SSL_SESSION_free
#define SSL_SESSION_new                       pl_openssl.SSL_SESSION_new
#define SSL_SESSION_set1_master_key           pl_openssl.SSL_SESSION_set1_master_key
#define SSL_SESSION_set_cipher                pl_openssl.SSL_SESSION_set_cipher
#define SSL_SESSION_set_protocol_version      pl_openssl.SSL_SESSION_set_protocol_version
#define SSL_ctrl                              pl_openssl.SSL_ctrl
#define SSL_free                              pl_openssl.SSL_free
#define SSL_get0_param                        pl_openssl.SSL_get0_param
#define SSL_get_error                         pl_openssl.SSL_get_error
#define SSL_get_ex_data                       pl_openssl.SSL_get_ex_data
#define SSL_get_verify_result                 pl_openssl.SSL_get_verify_result
#define SSL_get_state                         pl_openssl.SSL_get_state
#define SSL_is_init_finished                  pl_openssl.SSL_is_init_finished
#define SSL_key_update                        pl_openssl.SSL_key_update
#define SSL_new                               pl_openssl.SSL_new
#define SSL_read_ex                           pl_openssl.SSL_read_ex
#define SSL_set1_host                         pl_openssl.SSL_set1_host
#define SSL_set_accept_state                  pl_openssl.SSL_set_accept_state
#define SSL_set_bio                           pl_openssl.SSL_set_bio
#define SSL_set_connect_state                 pl_openssl.SSL_set_connect_state
#define SSL_set_ex_data                       pl_openssl.SSL_set_ex_data
#define SSL_set_hostflags                     pl_openssl.SSL_set_hostflags
#define SSL_set_verify                        pl_openssl.SSL_set_verify
#define SSL_shutdown                          pl_openssl.SSL_shutdown
#define SSL_version                           pl_openssl.SSL_version
#define SSL_write_ex                          pl_openssl.SSL_write_ex
#define TLS_method                            pl_openssl.TLS_method
#define X509_VERIFY_PARAM_set1_ip_asc         pl_openssl.X509_VERIFY_PARAM_set1_ip_asc
#define X509_get0_notAfter                    pl_openssl.X509_get0_notAfter
#define X509_get0_notBefore                   pl_openssl.X509_get0_notBefore
#define X509_verify_cert_error_string         pl_openssl.X509_verify_cert_error_string

/** Call it before any of them; more than once is allowed, on any thread. PL_ECONFIG, with a sentence: it is not installed. */
int pl_openssl_load(struct pl_reason *why);

#endif
