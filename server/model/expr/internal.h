/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_INTERNAL_H
#define PL_MODEL_EXPR_INTERNAL_H

#include "model/expr/mistakes.h"

/**
 * What the parts of the expression engine share. A text becomes tokens (lexer.c), and tokens become a tree
 * (parser.c). The tree is checked and its placeholders are replaced (check.c). Each kind of expression then
 * has its own file.
 */
enum {
    PL_EXPR_TEXT_MAX = 4096,
    /*
     * With literals the text carries the data itself, so it may be longer. The rest of the text keeps
     * DynamoDB's limit, which also bounds the work for a text.
     */
    PL_EXPR_LITERAL_TEXT_MAX = 1024 * 1024,
    PL_EXPR_OPERATORS_MAX = 300,
    PL_EXPR_IN_MAX = 100,
    PL_EXPR_PATH_MAX = 32,
    PL_EXPR_PLACEHOLDER_MAX = 255,
    PL_EXPR_INDEX_MAX = INT32_MAX,
    /**
     * Levels of brackets, NOTs and function calls. 300 operators with a pair of brackets each nest 600 deep.
     * Deeper texts have more operators than are allowed, and are refused anyway.
     */
    PL_EXPR_DEPTH_MAX = 640,
};

enum pl_expr_token_kind {
    PL_EXPR_TOKEN_END,
    PL_EXPR_TOKEN_WORD,  /* a name, a keyword, a function */
    PL_EXPR_TOKEN_NAME,  /* #alias */
    PL_EXPR_TOKEN_VALUE, /* :value */
    PL_EXPR_TOKEN_DIGITS,
    PL_EXPR_TOKEN_SIGN,  /* one of ( ) , . [ ] = <> < <= > >= + - */
    PL_EXPR_TOKEN_OTHER, /* a character that begins no token, or a literal */
};

struct pl_expr_token {
    enum pl_expr_token_kind kind;
    struct pl_bytes text;
};

/** Walks over a text. It knows the current token and the one before it. */
struct pl_expr_lexer {
    struct pl_bytes text;
    size_t at; /* behind `current` */
    struct pl_expr_token previous, current;
    bool splits_zeros; /* as DynamoDB does: 01 is the tokens 0 and 1 */
};

void pl_expr_lexer_init(struct pl_expr_lexer *lexer, struct pl_bytes text, bool splits_zeros);
void pl_expr_lexer_advance(struct pl_expr_lexer *lexer);
/** The token after the current one. */
struct pl_expr_token pl_expr_lexer_peek(const struct pl_expr_lexer *lexer);
/** Make the current token `len` bytes long: it turned out to be a literal. */
void pl_expr_lexer_stretch(struct pl_expr_lexer *lexer, size_t len);

bool pl_expr_token_is_sign(struct pl_expr_token token, const char *sign);
/** Keywords in any case; `keyword` is written in capitals. */
bool pl_expr_token_is_keyword(struct pl_expr_token token, const char *keyword);

/** True when DynamoDB reserves `word`, in any case. */
bool pl_reserved_word(struct pl_bytes word);
/** True when the list, of capitals in the order of strcmp(), has the word in any case. */
bool pl_word_is_among(struct pl_bytes word, const char *const *list, size_t count);

enum pl_expr_node_kind {
    /* operands */
    PL_EXPR_NODE_PATH,
    PL_EXPR_NODE_VALUE,
    PL_EXPR_NODE_CALL, /* size() is an operand; the other functions of conditions are conditions */
    PL_EXPR_NODE_ADD,
    PL_EXPR_NODE_SUBTRACT,
    /* conditions */
    PL_EXPR_NODE_OR,
    PL_EXPR_NODE_AND,
    PL_EXPR_NODE_NOT,
    PL_EXPR_NODE_EQ,
    PL_EXPR_NODE_NE,
    PL_EXPR_NODE_LT,
    PL_EXPR_NODE_LE,
    PL_EXPR_NODE_GT,
    PL_EXPR_NODE_GE,
    PL_EXPR_NODE_BETWEEN,
    PL_EXPR_NODE_IN,
};

enum pl_expr_function {
    PL_EXPR_FUNCTION_UNKNOWN,
    PL_EXPR_FUNCTION_ATTRIBUTE_EXISTS,
    PL_EXPR_FUNCTION_ATTRIBUTE_NOT_EXISTS,
    PL_EXPR_FUNCTION_ATTRIBUTE_TYPE,
    PL_EXPR_FUNCTION_BEGINS_WITH,
    PL_EXPR_FUNCTION_CONTAINS,
    PL_EXPR_FUNCTION_SIZE,
    PL_EXPR_FUNCTION_IF_NOT_EXISTS,
    PL_EXPR_FUNCTION_LIST_APPEND,
};

/**
 * A node of the tree. Until it is checked, a placeholder stands as written: a path
 * step's name begins with '#', a value has no type.
 */
struct pl_expr_node {
    enum pl_expr_node_kind kind;
    enum pl_expr_function function;
    enum pl_type wanted; /* attribute_type(): the type asked for */
    bool parenthesized;
    struct pl_bytes text; /* the operator, the function's name or the placeholder, as written */
    struct pl_path *path;
    struct pl_value value;
    struct pl_expr_node **children;
    uint32_t child_count;
};

/**
 * DynamoDB does not report the first mistake of a text but the most serious one. Syntax errors end the parse.
 * Others are noted with their rank, and the first of the lowest rank is reported at the end of the text.
 */
enum pl_rank {
    PL_RANK_UPDATE_RESERVED, /* in updates and projections, reserved words come first */
    PL_RANK_PARENTHESES,
    PL_RANK_UNKNOWN_FUNCTION,
    PL_RANK_MISUSED_FUNCTION,
    PL_RANK_RESERVED,
    PL_RANK_LIMIT,
    PL_RANK_SECTION,
    PL_RANK_NONE,
};

struct pl_expr_parser {
    struct pl_expr_params *params;
    enum pl_expr_kind kind;
    struct pl_expr_lexer lexer;
    struct pl_reason *why;
    int rc; /* once it is not 0, all functions return at once */
    uint32_t depth;
    uint32_t operator_count;
    enum pl_rank problem_rank;
    struct pl_reason problem;
    const struct pl_path **paths;
    uint32_t path_count, path_capacity;
    size_t literal_bytes;  /* of the text */
    struct pl_buf literal; /* scratch */
};

/** Check the size and read the first token. Always call pl_expr_parser_deinit() afterwards. */
int pl_expr_parser_init(struct pl_expr_parser *p, struct pl_expr_params *params, enum pl_expr_kind kind,
                        struct pl_bytes text, struct pl_reason *why);
void pl_expr_parser_deinit(struct pl_expr_parser *p);

/* Both put "Invalid <kind>Expression: " before the sentence, except for PL_EXPR_STATEMENT. */
int pl_expr_parser_fail(struct pl_expr_parser *p, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void pl_expr_parser_note(struct pl_expr_parser *p, enum pl_rank rank, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/** Syntax error at the current token. */
int pl_expr_parser_fail_syntax(struct pl_expr_parser *p);
int pl_expr_parser_fail_memory(struct pl_expr_parser *p);
/** The whole text was read: returns the noted problem, if any. */
int pl_expr_parser_conclude(struct pl_expr_parser *p);

/** Step over the sign when it is the current token; else false. */
bool pl_expr_parser_skip_sign(struct pl_expr_parser *p, const char *sign);
int pl_expr_parser_expect_sign(struct pl_expr_parser *p, const char *sign);
int pl_expr_parser_expect_end(struct pl_expr_parser *p);
/** One level deeper, or a failure; every success is matched by `p->depth--`. */
int pl_expr_parser_enter(struct pl_expr_parser *p);

/* Each returns NULL when the parse has failed. */
struct pl_expr_node *pl_expr_parser_new_node(struct pl_expr_parser *p, enum pl_expr_node_kind kind,
                                             uint32_t child_count);
struct pl_expr_node *pl_expr_parser_path(struct pl_expr_parser *p);
struct pl_expr_node *pl_expr_parser_value(struct pl_expr_parser *p);
/** path, :value, function(...), or one of them in brackets. */
struct pl_expr_node *pl_expr_parser_operand(struct pl_expr_parser *p);
/**
 * `inside` was read after pl_expr_parser_enter() and a "(". NULL: that failed. Steps over the ")" and leaves
 * the level.
 */
struct pl_expr_node *pl_expr_parser_close_brackets(struct pl_expr_parser *p, struct pl_expr_node *inside);
/** A whole condition, up to the end of the text. */
struct pl_expr_node *pl_expr_parser_condition(struct pl_expr_parser *p);

/** 0, or PL_CONDITION_MISTAKE (mistakes.h) for a condition whose placeholders still stand as they were written. */
int pl_expr_find_mistake(const struct pl_expr_node *node, struct pl_bare_name_test bare,
                         struct pl_reason *out);
/** Write the message for a bare name that is no known attribute. Returns PL_CONDITION_MISTAKE. */
int pl_expr_report_bare_name(struct pl_bytes name, struct pl_reason *out);

/* check.c: placeholders are replaced, and operands fit their operators. */
int pl_expr_check_condition(struct pl_expr_parser *p, struct pl_expr_node *node);
int pl_expr_check_update_operands(struct pl_expr_parser *p, struct pl_expr_node *node);
/** Only this node: its operands were checked before, and have no placeholders. */
int pl_expr_check_operator(struct pl_expr_parser *p, struct pl_expr_node *node);
int pl_expr_check_path_names(struct pl_expr_parser *p, struct pl_path *path);
int pl_expr_check_node_names(struct pl_expr_parser *p, struct pl_expr_node *node);
int pl_expr_check_node_values(struct pl_expr_parser *p, struct pl_expr_node *node);
const char *pl_expr_function_name(enum pl_expr_function function);

/* placeholder.c. NULL: there is none. Marks it as used. */
const struct pl_expr_placeholder *pl_expr_use_name(struct pl_expr_params *params, struct pl_bytes name);
const struct pl_expr_placeholder *pl_expr_use_value(struct pl_expr_params *params, struct pl_bytes name);

/** What `path` leads to. False: nothing. `item` may be NULL. */
bool pl_path_find(const struct pl_path *path, const struct pl_item *item, struct pl_value *out);
bool pl_path_equal(const struct pl_path *a, const struct pl_path *b);
/** `[a, b, [0]]`, as DynamoDB's sentences have it. */
void pl_path_write(struct pl_buf *out, const struct pl_path *path);

/**
 * Paths sorted so that they form a tree when read from left to right: a path stands before those below it.
 * Names have the order of items, indexes that of numbers. `order` is the place in the text.
 */
struct pl_target {
    const struct pl_path *path;
    uint32_t order;
};

/** The targets of `paths`, sorted and without overlap or conflict. */
int pl_targets_make(struct pl_expr_parser *p, const struct pl_path *const *paths, uint32_t count,
                    struct pl_target **out);
/** How many targets from `first` on (below `end`) share the step at `depth`. */
uint32_t pl_targets_siblings(const struct pl_target *targets, uint32_t first, uint32_t end, uint32_t depth);
/** The item that holds only the values at the targets. */
int pl_targets_project(const struct pl_target *targets, uint32_t count, struct pl_item item,
                       struct pl_buf *buf, struct pl_item *out);

/*
 * For trees that were not read from a text (model/legacy.h). Everything lives in the arena. 0 or PL_ENOMEM.
 * Key conditions are also checked against the schema, like those of a text.
 */
int pl_targets_sort(struct pl_arena *arena, const struct pl_path *const *paths, uint32_t count,
                    struct pl_target **out);
int pl_condition_from_tree(struct pl_arena *arena, struct pl_expr_node *root,
                           const struct pl_path *const *paths, uint32_t count, struct pl_condition **out);
int pl_projection_from_targets(struct pl_arena *arena, struct pl_target *targets,
                               const struct pl_path *const *paths, uint32_t count,
                               struct pl_projection **out);
const struct pl_expr_node *pl_condition_root(const struct pl_condition *condition);
/** True when pl_projection_name_columns() has changed what the projection gives. */
bool pl_projection_has_columns(const struct pl_projection *projection);

/** One condition of a key condition. */
struct pl_key_part {
    struct pl_bytes attribute;
    enum pl_range_kind kind;
    struct pl_value low, high;
};
/**
 * What pl_key_condition_parse() makes of at most PL_KEY_COMPONENTS_MAX conditions on different attributes. NULL: no
 * memory.
 */
struct pl_key_parts *pl_key_parts_make(struct pl_arena *arena, const struct pl_key_part *parts,
                                       uint32_t count);
int pl_key_condition_from_parts(const struct pl_key_part *parts, uint32_t count,
                                const struct pl_key_schema *keys, struct pl_key_condition *out,
                                struct pl_reason *why);

/** Begin an L or M whose length is not known yet; the result is given to pl_container_close(). */
size_t pl_container_open(struct pl_buf *buf, enum pl_type type);
void pl_container_close(struct pl_buf *buf, size_t start);

#endif
