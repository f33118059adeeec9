/* SPDX-License-Identifier: MIT */
#include "model/partiql/syntax.h"

static const struct pl_partiql_type types[] = {
    { "MISSING", 0, NULL },
    { "NULL", PL_TYPE_NULL, NULL },
    { "BOOL", PL_TYPE_BOOL, NULL },
    { "BOOLEAN", PL_TYPE_BOOL, NULL },
    { "BLOB", PL_TYPE_B, NULL },
    { "STRING", PL_TYPE_S, NULL },
    { "NUMERIC", PL_TYPE_N, NULL },
    { "LIST", PL_TYPE_L, NULL },
    { "STRUCT", PL_TYPE_M, NULL },
    { "TUPLE", PL_TYPE_M, NULL },
    { "SMALLINT", 0, "SmallintType" },
    { "INT2", 0, "SmallintType" },
    { "INTEGER2", 0, "SmallintType" },
    { "INT", 0, "IntegerType" },
    { "INTEGER", 0, "IntegerType" },
    { "INT4", 0, "Integer4Type" },
    { "INTEGER4", 0, "Integer4Type" },
    { "INT8", 0, "Integer8Type" },
    { "INTEGER8", 0, "Integer8Type" },
    { "BIGINT", 0, "Integer8Type" },
    { "FLOAT", 0, "FloatType" },
    { "REAL", 0, "RealType" },
    { "DOUBLE", 0, "DoublePrecisionType" },
    { "DEC", 0, "DecimalType" },
    { "DECIMAL", 0, "DecimalType" },
    { "DATE", 0, "DateType" },
    { "TIME", 0, "TimeType" },
    { "TIMESTAMP", 0, "TimestampType" },
    { "CHAR", 0, "CharacterType" },
    { "CHARACTER", 0, "CharacterType" },
    { "VARCHAR", 0, "CharacterVaryingType" },
    { "SYMBOL", 0, "SymbolType" },
    { "CLOB", 0, "ClobType" },
    { "SEXP", 0, "SexpType" },
    { "BAG", 0, "BagType" },
    { "ANY", 0, "AnyType" },
};

const struct pl_partiql_type *pl_partiql_type_find(struct pl_bytes word)
{
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        if (pl_partiql_is(word, types[i].word))
            return &types[i];
    return NULL;
}
