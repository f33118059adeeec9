/* SPDX-License-Identifier: MIT */
#include "protocol/dax/value.h"

#include "model/json/json.h"

enum {
    TAG_BIG = 2,
    TAG_NEGATIVE_BIG,
    TAG_DECIMAL,
    TAG_STRING_SET = 3321,
    TAG_NUMBER_SET,
    TAG_BINARY_SET,
};

/*
 * A numeric sort key is an *ordered decimal*. Zero is one byte. Another magnitude is 0.ddd * 10^e:
 *
 *     head     HEAD_BIAS + e; or a mark for large exponents, and then e + 2^31 in four bytes
 *     groups   of three digits, each plus GROUP_BIAS in ten bits
 *     end      ten bits that hold the count of real digits in the last group, less one
 *
 * A negative number has all of those bits inverted. Zero bits fill the last byte.
 */
enum {
    ORDERED_ZERO = 0x80,
    HEAD_BIAS = 0xc0,
    HEAD_EXPONENT_LIMIT = 62,
    HEAD_TINY = 0x81,
    HEAD_HUGE = 0xfe,
    GROUP_BIAS = 12,
    GROUP_BITS = 10,
};

/* --- numbers in requests: they are printed as they are, and the API checks their range --- */

/* Enough for 10^126, also with many trailing zeros. */
enum { MAGNITUDE_BYTES_MAX = 128 };

static void print_big(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes magnitude,
                      bool is_negative)
{
    enum { LIMB = 1000000000 };
    uint32_t limbs[MAGNITUDE_BYTES_MAX / 3] = { 0 }; /* of nine digits, the lowest first */
    size_t count = 1;

    if (magnitude.len > MAGNITUDE_BYTES_MAX) {
        pl_dax_fail(call, PL_EINVALID, "Attempting to store more than 38 significant digits in a Number");
        return;
    }
    for (size_t i = 0; i <= magnitude.len; i++) { /* the last round adds 1 to a negative number's magnitude */
        uint64_t factor = i < magnitude.len ? 256 : 1;
        uint64_t carry = i < magnitude.len ? (uint8_t)magnitude.data[i] : is_negative;

        for (size_t d = 0; d < count || carry > 0; d++) {
            carry += limbs[d] * factor;
            limbs[d] = (uint32_t)(carry % LIMB);
            carry /= LIMB;
            count = d < count ? count : d + 1;
        }
    }
    pl_dax_print(out, is_negative ? "-" : "");
    pl_dax_print_unsigned(out, limbs[--count]);
    while (count-- > 0)
        for (uint32_t unit = LIMB / 10; unit > 0; unit /= 10)
            pl_buf_append_byte(out, (uint8_t)('0' + limbs[count] / unit % 10));
}

static void print_integer(struct pl_dax_call *call, struct pl_cbor_token token, struct pl_bytes *in,
                          struct pl_buf *out)
{
    char magnitude[sizeof token.number];

    if (token.type == PL_CBOR_UNSIGNED) {
        pl_dax_print_unsigned(out, token.number);
    } else if (token.type == PL_CBOR_NEGATIVE) {
        pl_put_be64(magnitude, token.number);
        print_big(call, out, pl_bytes(magnitude, sizeof magnitude), true);
    } else if (token.type == PL_CBOR_TAG && (token.number == TAG_BIG || token.number == TAG_NEGATIVE_BIG)) {
        print_big(call, out, pl_dax_take_string(call, in), token.number == TAG_NEGATIVE_BIG);
    } else {
        pl_dax_unexpected(call, "a number");
    }
}

static void print_double(struct pl_dax_call *call, double value, struct pl_buf *out)
{
    char text[PL_NUMBER_TEXT_MAX];
    struct pl_number number;

    pl_dax_fail(call, pl_number_from_double(value, &number, &call->why), NULL);
    if (call->rc == 0)
        pl_buf_append(out, text, pl_number_format(&number, text));
}

static void print_decimal(struct pl_dax_call *call, struct pl_bytes *in, struct pl_buf *out)
{
    struct pl_dax_sequence pair = pl_dax_enter(call, in, PL_CBOR_ARRAY);
    int64_t exponent;

    pl_dax_require_next(call, in, &pair);
    exponent = pl_dax_take_integer(call, in);
    pl_dax_require_next(call, in, &pair);
    print_integer(call, pl_dax_take(call, in), in, out);
    pl_dax_leave(call, in, &pair);
    pl_buf_append_format(out, "E%lld", (long long)exponent);
}

static void print_ordered_decimal(struct pl_dax_call *call, struct pl_bytes in, struct pl_buf *out)
{
    const uint8_t *bytes = (const uint8_t *)in.data;
    unsigned invert = in.len > 0 && bytes[0] < ORDERED_ZERO ? 0xff : 0,
             head = in.len > 0 ? bytes[0] ^ invert : 0;
    unsigned group = GROUP_BIAS;
    int64_t exponent = (int64_t)head - HEAD_BIAS;
    size_t bit = 8;

    if (head == ORDERED_ZERO && in.len == 1) {
        pl_dax_print(out, "0");
        return;
    }
    if ((head == HEAD_TINY || head == HEAD_HUGE) && in.len > 4) {
        exponent = (int64_t)(pl_get_be32(bytes + 1) ^ (invert == 0 ? 0 : UINT32_MAX)) + INT32_MIN;
        bit += 32;
    }
    pl_dax_print(out, invert == 0 ? "0." : "-0.");
    for (; group >= GROUP_BIAS && group < GROUP_BIAS + 1000 && bit + GROUP_BITS <= in.len * 8 &&
           in.len <= MAGNITUDE_BYTES_MAX;
         bit += GROUP_BITS) {
        /* A group begins at an even bit, so it lies within two bytes. */
        group = ((pl_get_be16(bytes + bit / 8) ^ invert * 0x101) >> (16 - GROUP_BITS - bit % 8)) & 0x3ff;
        for (unsigned unit = 100; unit > 0 && group >= GROUP_BIAS; unit /= 10)
            pl_buf_append_byte(out, (uint8_t)('0' + (group - GROUP_BIAS) / unit % 10));
    }
    if (group > 2 || (bit + 7) / 8 != in.len)
        pl_dax_unexpected(call, "a number as the sort key");
    pl_dax_print(out, exponent < 0 ? "E-" : "E");
    pl_dax_print_unsigned(out, (uint64_t)(exponent < 0 ? -exponent : exponent));
}

/* --- values in requests --- */

/* As a JSON string. */
static void print_scalar(struct pl_dax_call *call, enum pl_type type, struct pl_cbor_token token,
                         struct pl_bytes *in, struct pl_buf *out)
{
    if (type != PL_TYPE_N && token.type != (type == PL_TYPE_S ? PL_CBOR_TEXT : PL_CBOR_BYTES)) {
        pl_dax_unexpected(call, type == PL_TYPE_S ? "text" : "bytes");
        return;
    }
    if (type == PL_TYPE_S) {
        pl_dax_print_string(call, out, token.bytes);
        return;
    }
    pl_dax_print(out, "\"");
    if (type == PL_TYPE_B)
        pl_base64_write(out, token.bytes);
    else if (token.type == PL_CBOR_FLOAT)
        print_double(call, token.real, out);
    else if (token.type == PL_CBOR_TAG && token.number == TAG_DECIMAL)
        print_decimal(call, in, out);
    else
        print_integer(call, token, in, out);
    pl_dax_print(out, "\"");
    pl_dax_limit_size(call);
}

static enum pl_type type_of(struct pl_cbor_token token)
{
    switch (token.type) {
    case PL_CBOR_TEXT:
        return PL_TYPE_S;
    case PL_CBOR_BYTES:
        return PL_TYPE_B;
    case PL_CBOR_BOOL:
        return PL_TYPE_BOOL;
    case PL_CBOR_NULL:
        return PL_TYPE_NULL;
    case PL_CBOR_ARRAY:
        return PL_TYPE_L;
    case PL_CBOR_MAP:
        return PL_TYPE_M;
    default:
        if (token.type == PL_CBOR_TAG && token.number >= TAG_STRING_SET && token.number <= TAG_BINARY_SET)
            return (enum pl_type)(PL_TYPE_SS + token.number - TAG_STRING_SET);
        return PL_TYPE_N;
    }
}

static void print_set(struct pl_dax_call *call, enum pl_type type, struct pl_bytes *in, struct pl_buf *out)
{
    struct pl_dax_sequence elements = pl_dax_enter(call, in, PL_CBOR_ARRAY);

    pl_dax_print(out, "[");
    while (pl_dax_next(call, in, &elements)) {
        pl_dax_print_comma(out);
        print_scalar(call, (enum pl_type)(PL_TYPE_S + type - PL_TYPE_SS), pl_dax_take(call, in), in, out);
    }
    pl_dax_print(out, "]");
}

static void print_name(struct pl_dax_call *call, struct pl_bytes name, struct pl_buf *out)
{
    pl_dax_print_comma(out);
    pl_dax_print_string(call, out, name);
    pl_dax_print(out, ":");
}

static void print_value(struct pl_dax_call *call, struct pl_bytes *in, struct pl_buf *out, uint32_t level)
{
    struct pl_cbor_token token = pl_dax_take(call, in);
    struct pl_dax_sequence parts = { .left = token.number, .is_indefinite = token.is_indefinite };
    enum pl_type type = type_of(token);

    if (level > 2 * PL_NESTING_MAX) /* up to here, the API says what is too deep */
        pl_dax_fail(call, PL_EINVALID, PL_NESTING_EXCEEDED);
    pl_dax_print(out, "{");
    pl_dax_print_member(out, pl_type_name(type));
    if (type == PL_TYPE_L || type == PL_TYPE_M) {
        pl_dax_print(out, type == PL_TYPE_L ? "[" : "{");
        while (pl_dax_next(call, in, &parts)) {
            if (type == PL_TYPE_M)
                print_name(call, pl_dax_take_string(call, in), out);
            else
                pl_dax_print_comma(out);
            print_value(call, in, out, level + 1);
        }
        pl_dax_print(out, type == PL_TYPE_L ? "]" : "}");
    } else if (type == PL_TYPE_BOOL || type == PL_TYPE_NULL) {
        pl_dax_print(out, type == PL_TYPE_NULL || token.number != 0 ? "true" : "false");
    } else if (type >= PL_TYPE_SS) {
        print_set(call, type, in, out);
    } else {
        print_scalar(call, type, token, in, out);
    }
    pl_dax_print(out, "}");
    pl_dax_limit_size(call);
}

void pl_dax_print_value(struct pl_dax_call *call, struct pl_bytes *in, struct pl_buf *out)
{
    print_value(call, in, out, 1);
}

void pl_dax_print_key(struct pl_dax_call *call, struct pl_bytes key, const struct pl_dax_table *table)
{
    struct pl_buf *out = &call->json;

    for (uint32_t i = 0; call->rc == 0 && i < table->key_count; i++) {
        enum pl_type type = table->keys[i].type;
        struct pl_cbor_token rest = { .type = type == PL_TYPE_S ? PL_CBOR_TEXT : PL_CBOR_BYTES,
                                      .bytes = key };

        print_name(call, table->keys[i].name, out);
        pl_dax_print(out, "{");
        pl_dax_print_member(out, pl_type_name(type));
        if (type == PL_TYPE_N && i == 1) {
            pl_dax_print(out, "\"");
            print_ordered_decimal(call, key, out);
            pl_dax_print(out, "\"");
        } else if (type == PL_TYPE_N || i + 1 < table->key_count) {
            print_scalar(call, type, pl_dax_take(call, &key), &key, out);
            if (table->key_count == 1 && key.len > 0)
                pl_dax_unexpected(call, "the end of the key");
        } else {
            print_scalar(call, type, rest, &key, out);
        }
        pl_dax_print(out, "}");
    }
}

void pl_dax_print_named_key(struct pl_dax_call *call, struct pl_bytes key)
{
    struct pl_dax_sequence pairs = pl_dax_enter(call, &key, PL_CBOR_MAP);

    while (pl_dax_next(call, &key, &pairs)) {
        print_name(call, pl_dax_take_string(call, &key), &call->json);
        pl_dax_print_value(call, &key, &call->json);
    }
}

/* --- attribute lists --- */

struct list_reader {
    struct pl_json_reader json;
    bool more;
};

static struct list_reader open_list(struct pl_dax_call *call, uint64_t number)
{
    struct list_reader reader = { .more = false };
    struct pl_bytes list;

    if (call->rc == 0)
        call->rc = pl_dax_names_find(call->names, number, &call->scratch, &list, &call->why);
    if (call->rc == 0) {
        pl_json_reader_init(&reader.json, list, &call->scratch);
        call->rc = pl_json_enter_array(&reader.json, &reader.more, &call->why);
    }
    return reader;
}

static bool take_listed(struct pl_dax_call *call, struct list_reader *reader, struct pl_bytes *name)
{
    if (call->rc != 0 || !reader->more)
        return false;
    call->rc = pl_json_take_string(&reader->json, name, &call->why);
    if (call->rc == 0)
        call->rc = pl_json_next(&reader->json, ']', &reader->more, &call->why);
    return call->rc == 0;
}

void pl_dax_print_values(struct pl_dax_call *call, struct pl_bytes values)
{
    struct list_reader list = open_list(call, pl_dax_take_unsigned(call, &values, UINT64_MAX));
    struct pl_bytes name;

    while (take_listed(call, &list, &name)) {
        print_name(call, name, &call->json);
        pl_dax_print_value(call, &values, &call->json);
    }
    if (values.len > 0)
        pl_dax_unexpected(call, "as many values as the attribute list has names");
}

void pl_dax_write_list(struct pl_dax_call *call, uint64_t number, struct pl_buf *out)
{
    struct list_reader list = open_list(call, number);
    size_t start = out->len, count = 0;
    struct pl_bytes name;

    for (; take_listed(call, &list, &name); count++)
        pl_cbor_write_text(out, name);
    pl_cbor_wrap_array(out, start, count);
}

/* `table` may be NULL. */
static bool is_key(const struct pl_dax_table *table, struct pl_bytes name)
{
    for (uint32_t i = 0; table != NULL && i < table->key_count; i++)
        if (pl_bytes_equal(table->keys[i].name, name))
            return true;
    return false;
}

/* The items of one reply usually have the same names, so the last list is remembered. */
static void write_list_number(struct pl_dax_call *call, struct pl_buf *out, struct pl_item item,
                              const struct pl_dax_table *table)
{
    struct pl_buf *list = &call->list;
    struct pl_bytes name;
    struct pl_value value;

    list->len = 0;
    pl_dax_print(list, "[");
    while (pl_attribute_take(&item.bytes, &name, &value)) {
        if (!is_key(table, name)) {
            pl_dax_print_comma(list);
            pl_json_write_string(list, name);
        }
    }
    pl_dax_print(list, "]");
    if (pl_dax_status(call) == 0 && !pl_bytes_equal(pl_buf_view(list), pl_buf_view(&call->last_list))) {
        struct pl_buf previous = call->last_list;

        call->rc = pl_dax_names_mention(call->names, pl_buf_view(list), &call->last_list_number, &call->why);
        call->last_list = *list;
        *list = previous;
    }
    pl_cbor_write_integer(out, (int64_t)call->last_list_number);
}

/* --- replies --- */

/* Of the largest number, which is below 10^126. */
enum { INTEGER_DIGITS_MAX = 126, INTEGER_BYTES_MAX = 53 };

/* The coefficient with `zeros` more digits. */
static void write_mantissa(struct pl_buf *out, const struct pl_number *number, int zeros)
{
    uint8_t bytes[INTEGER_BYTES_MAX] = { 0 }, *end = bytes + sizeof bytes,
            *first = end - sizeof number->coefficient;

    pl_put_be64(first, (uint64_t)(number->coefficient >> 64));
    pl_put_be64(end - 8, (uint64_t)number->coefficient);
    for (; zeros > 0; zeros--) {
        unsigned carry = 0;

        for (uint8_t *at = end; at > first; carry >>= 8) {
            carry += *--at * 10U;
            *at = (uint8_t)carry;
        }
        if (carry > 0)
            *--first = (uint8_t)carry;
    }
    for (uint8_t *at = end - 1; number->negative && (*at)-- == 0;) /* CBOR has -1 - n */
        at--;
    while (first < end - 8 && *first == 0)
        first++;
    if (first == end - 8 && *first <= INT8_MAX) {
        int64_t magnitude = (int64_t)pl_get_be64(first);

        pl_cbor_write_integer(out, number->negative ? -1 - magnitude : magnitude);
        return;
    }
    pl_cbor_write_tag(out, number->negative ? TAG_NEGATIVE_BIG : TAG_BIG);
    pl_cbor_write_bytes(out, pl_bytes(first, (size_t)(end - first)));
}

/* Clients print a positive exponent, and give a bare big integer one. So that becomes a decimal with all its zeros. */
static void write_number(struct pl_buf *out, struct pl_bytes encoded)
{
    struct pl_number number;
    int64_t integer;

    PL_ASSERT(pl_number_decode(encoded, &number) == 0);
    if (pl_number_to_int64(&number, &integer)) {
        pl_cbor_write_integer(out, integer);
        return;
    }
    pl_cbor_write_tag(out, TAG_DECIMAL);
    pl_cbor_write_array(out, 2);
    pl_cbor_write_integer(out, number.exponent < 0 ? number.exponent : 0);
    write_mantissa(out, &number, number.exponent);
}

struct bit_writer {
    struct pl_buf *out;
    uint64_t invert, bits;
    unsigned count; /* of the low bits that are not yet written */
};

static void write_bits(struct bit_writer *writer, uint64_t value, unsigned count)
{
    writer->bits = writer->bits << count | ((value ^ writer->invert) & ((UINT64_C(1) << count) - 1));
    for (writer->count += count; writer->count >= 8; writer->count -= 8)
        pl_buf_append_byte(writer->out, (uint8_t)(writer->bits >> (writer->count - 8)));
}

static void write_ordered_decimal(struct pl_buf *out, struct pl_value value)
{
    struct bit_writer writer = { .out = out };
    uint8_t digits[PL_NUMBER_DIGITS_MAX + INTEGER_DIGITS_MAX + 2] = { 0 };
    int first = PL_NUMBER_DIGITS_MAX, count, exponent;
    struct pl_number number;

    pl_value_number(value, &number);
    if (number.coefficient == 0) {
        pl_buf_append_byte(out, ORDERED_ZERO);
        return;
    }
    for (; number.coefficient > 0; number.coefficient /= 10)
        digits[--first] = (uint8_t)(number.coefficient % 10);
    count = PL_NUMBER_DIGITS_MAX - first;
    exponent = number.exponent + count;
    if (number.exponent > 0) /* as in write_number() */
        count = exponent;
    writer.invert = number.negative ? UINT64_MAX : 0;
    if (exponent >= -HEAD_EXPONENT_LIMIT && exponent < HEAD_EXPONENT_LIMIT) {
        write_bits(&writer, (unsigned)(HEAD_BIAS + exponent), 8);
    } else {
        write_bits(&writer, exponent < 0 ? HEAD_TINY : HEAD_HUGE, 8);
        write_bits(&writer, (uint64_t)((int64_t)exponent - INT32_MIN), 32);
    }
    for (int i = first; i < first + count; i += 3)
        write_bits(&writer, digits[i] * 100U + digits[i + 1] * 10U + digits[i + 2] + GROUP_BIAS, GROUP_BITS);
    write_bits(&writer, (unsigned)(count - 1) % 3, GROUP_BITS);
    writer.invert = 0;
    write_bits(&writer, 0, (8 - writer.count) % 8);
}

static void write_scalar(struct pl_buf *out, enum pl_type type, struct pl_bytes payload)
{
    if (type == PL_TYPE_S)
        pl_cbor_write_text(out, payload);
    else if (type == PL_TYPE_B)
        pl_cbor_write_bytes(out, payload);
    else
        write_number(out, payload);
}

void pl_dax_write_value(struct pl_buf *out, struct pl_value value)
{
    struct pl_bytes rest = value.payload, bytes;
    struct pl_value inner;

    if (value.type == PL_TYPE_BOOL) {
        pl_cbor_write_bool(out, pl_value_bool(value));
    } else if (value.type == PL_TYPE_NULL) {
        pl_cbor_write_null(out);
    } else if (value.type == PL_TYPE_L) {
        pl_cbor_write_array(out, pl_value_count(value));
        while (pl_value_take(&rest, &inner))
            pl_dax_write_value(out, inner);
    } else if (value.type == PL_TYPE_M) {
        pl_cbor_write_map(out, pl_value_count(value));
        while (pl_attribute_take(&rest, &bytes, &inner)) {
            pl_cbor_write_text(out, bytes);
            pl_dax_write_value(out, inner);
        }
    } else if (value.type >= PL_TYPE_SS) {
        pl_cbor_write_tag(out, TAG_STRING_SET + (unsigned)(value.type - PL_TYPE_SS));
        pl_cbor_write_array(out, pl_value_count(value));
        while (pl_element_take(&rest, &bytes))
            write_scalar(out, (enum pl_type)(PL_TYPE_S + value.type - PL_TYPE_SS), bytes);
    } else {
        write_scalar(out, value.type, value.payload);
    }
}

void pl_dax_write_key(struct pl_dax_call *call, struct pl_buf *out, struct pl_item item,
                      const struct pl_dax_table *table)
{
    size_t start = out->len;

    for (uint32_t i = 0; call->rc == 0 && i < table->key_count; i++) {
        struct pl_value value;

        if (!pl_item_find(item, table->keys[i].name, &value) || value.type != table->keys[i].type)
            pl_dax_fail(call, PL_ECLOSED, "the table's key has changed: send the request again");
        else if (value.type == PL_TYPE_N && i == 1)
            write_ordered_decimal(out, value);
        else if (value.type == PL_TYPE_N || i + 1 < table->key_count)
            pl_dax_write_value(out, value);
        else
            pl_buf_append_bytes(out, value.payload);
    }
    pl_cbor_wrap_bytes(out, start);
}

static struct pl_value as_map(struct pl_item item)
{
    return (struct pl_value){ .type = PL_TYPE_M, .payload = item.bytes };
}

void pl_dax_write_named_key(struct pl_buf *out, struct pl_item key)
{
    size_t start = out->len;

    pl_dax_write_value(out, as_map(key));
    pl_cbor_wrap_bytes(out, start);
}

void pl_dax_write_values(struct pl_dax_call *call, struct pl_buf *out, struct pl_item item,
                         const struct pl_dax_table *table)
{
    size_t start = out->len;
    struct pl_bytes name;
    struct pl_value value;

    write_list_number(call, out, item, table);
    while (pl_attribute_take(&item.bytes, &name, &value))
        if (!is_key(table, name))
            pl_dax_write_value(out, value);
    pl_cbor_wrap_bytes(out, start);
}

void pl_dax_write_updated(struct pl_dax_call *call, struct pl_buf *out, struct pl_item item)
{
    size_t start = out->len;
    struct pl_bytes name;
    struct pl_value value;

    write_list_number(call, out, item, NULL);
    pl_cbor_write_map(out, pl_value_count(as_map(item)));
    for (int64_t i = 0; pl_attribute_take(&item.bytes, &name, &value); i++) {
        pl_cbor_write_integer(out, i);
        pl_dax_write_value(out, value);
    }
    pl_cbor_wrap_bytes(out, start);
}

static bool follow(const struct pl_dax_step *step, struct pl_value *value)
{
    for (; step != NULL; step = step->next) {
        if (step->is_index ? value->type != PL_TYPE_L || !pl_list_at(value->payload, step->index, value)
                           : value->type != PL_TYPE_M || !pl_map_find(value->payload, step->name, value))
            return false;
    }
    return true;
}

void pl_dax_write_projection(struct pl_buf *out, struct pl_item item, const struct pl_dax_path *paths)
{
    size_t start = out->len, count = 0;

    for (int64_t i = 0; paths != NULL; paths = paths->next, i++) {
        struct pl_value value = as_map(item);

        if (follow(paths->steps, &value)) {
            pl_cbor_write_integer(out, i);
            pl_dax_write_value(out, value);
            count++;
        }
    }
    pl_cbor_wrap_map(out, start, count);
}
