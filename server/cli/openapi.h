/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_OPENAPI_H
#define PL_CLI_OPENAPI_H

/** `perilune openapi`: print an OpenAPI 3.1 document for the procedures of a folder of modules. Returns the exit code. */
int pl_openapi_main(int count, char **args);

#endif
