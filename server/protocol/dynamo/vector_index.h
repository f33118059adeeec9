/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_VECTOR_INDEX_H
#define PL_PROTOCOL_DYNAMO_VECTOR_INDEX_H

#include "model/json/writer.h"
#include "protocol/dynamo/index_input.h"

/** A VectorIndex, or the action that creates one: checked, and written in the form of model/table.h. */

/** The VectorIndexes of a CreateTable, if it has any. */
int pl_dynamo_vector_indexes_check(struct pl_dynamo_request *request, bool is_provisioned);

/** One index must be valid in itself, and fit the request's AttributeDefinitions. */
int pl_dynamo_vector_index_check(struct pl_dynamo_request *request, const struct pl_dynamo_node *index);

/** Can it be added to the table? Its name and the types of its attributes are checked elsewhere. */
int pl_dynamo_vector_index_check_against(struct pl_dynamo_request *request, const struct pl_table *table,
                                         bool is_provisioned, const struct pl_dynamo_node *index);

/** Does it describe the vector index `existing`, apart from the projection? */
bool pl_dynamo_vector_index_matches(const struct pl_dynamo_node *index, const struct pl_index *existing);

/** Its member of a definition's "indexes". */
void pl_dynamo_vector_index_write(struct pl_buf *out, const struct pl_dynamo_node *attributes,
                                  const struct pl_dynamo_node *index);

/** The members that only the description of a vector index has. */
void pl_dynamo_vector_index_describe(struct pl_json_writer *w, const struct pl_index *index);

#endif
