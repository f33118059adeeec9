/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_GATEWAY_REQUEST_H
#define PL_DAEMON_GATEWAY_REQUEST_H

#include "daemon/http/http_shared.h"

/**
 * Decides what a public HTTP request is. It checks the address and the origin, and then takes the first of these that fits:
 *
 *     a browser's preflight
 *     /perilune/socket, /perilune/call/NAME, /perilune/read/NAME
 *     a file, for GET and HEAD
 *     a route, unless the path begins with /perilune/
 *     index.html, for a GET that accepts text/html
 */
extern const struct pl_http_service pl_gateway_service;

#endif
