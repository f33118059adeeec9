/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_VERSION_H
#define PL_CLI_VERSION_H

/** Print the release of the Lua that this program runs, and whether it is built in or which library it comes from. */
void pl_version_print_lua(void);

#endif
