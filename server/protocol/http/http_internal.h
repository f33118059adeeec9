/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_HTTP_HTTP_INTERNAL_H
#define PL_PROTOCOL_HTTP_HTTP_INTERNAL_H

#include "protocol/http/http.h"

/**
 * The two readers behind pl_http_head_read(). Nearly all heads have the form that SDKs send, which takes little to read.
 * llhttp reads every other one. Both take a head that was scanned, and the first agrees with the second on whatever it reads.
 */

/** False: the head is not of the usual form, or may have to be refused. Then `head` is not valid. */
bool pl_http_head_read_usual(struct pl_http_head *head, struct pl_bytes text);

/** Read any head, as pl_http_head_read() does. */
unsigned pl_http_head_read_any(struct pl_http_head *head, struct pl_bytes text);

/** Begin to read: a head without fields. */
void pl_http_head_begin(struct pl_http_head *head, struct pl_bytes text);

/** How many characters of a name `text` begins with. */
size_t pl_http_name_len(struct pl_bytes text);

/** Note the field's place if this server uses it. False: it is there already, and may not be there twice. */
bool pl_http_head_know(struct pl_http_head *head, uint16_t field);

#endif
