/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_AWS_REPLY_H
#define PL_CLI_AWS_REPLY_H

#include "node/task/http_client.h"

/** Reads the replies of AWS's services. Results are views into the reply, and are empty if it lacks what was asked for. */

/** Find the next <tag>content</tag>, and advance `xml` past it. These replies nest no element in one of the same name. */
bool pl_aws_reply_take_element(struct pl_bytes *xml, const char *tag, struct pl_bytes *content);
struct pl_bytes pl_aws_reply_element(struct pl_bytes xml, const char *tag);

/** Copy an element's text without XML's escapes, and with a NUL. False: it is empty or too long, or has a control character. */
bool pl_aws_reply_copy_text(struct pl_bytes xml, const char *tag, char *out, size_t size);

struct pl_bytes pl_aws_reply_header(const struct pl_http_client *http, const char *name);

/** The time in the Date header. Without one, the time of this machine. */
int64_t pl_aws_reply_date_ms(const struct pl_http_client *http);

/** False if the body does not match the header x-amz-crc32. */
bool pl_aws_reply_is_intact(const struct pl_http_client *http);

/** The code of an error in XML, or the type of one in JSON without its namespace. */
struct pl_bytes pl_aws_reply_code(const struct pl_http_client *http);

/** True for the statuses and codes with which a service asks its client to slow down. */
bool pl_aws_reply_is_throttled(const struct pl_http_client *http);

/** True for the codes of failures that may pass, although their status blames the request. */
bool pl_aws_reply_has_transient_code(const struct pl_http_client *http);

/** True if the error's code is among `codes`, which end with NULL. */
bool pl_aws_reply_has_code(const struct pl_http_client *http, const char *const codes[]);

/** Describe a failure of S3 or STS. Returns PL_EIO if a retry may succeed, and otherwise PL_EDENIED or PL_ECONFIG. */
int pl_aws_reply_explain(const struct pl_http_client *http, struct pl_reason *why);

#endif
