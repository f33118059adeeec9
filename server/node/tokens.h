/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_TOKENS_H
#define PL_NODE_TOKENS_H

struct pl_node;

/** Delete the request tokens of a single server, for a reset between tests. Any thread but the shard's. Waits. */
int pl_node_forget_tokens(struct pl_node *node);

#endif
