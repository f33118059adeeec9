/* SPDX-License-Identifier: MIT */
#include "engine/script/values/decimal_format.h"

#include <ctype.h>
#include <stdio.h>

enum { DEFAULT_PRECISION = 6, EXPONENT_BYTES_MAX = 16 };

struct conversion {
    bool left, plus, space, alternate, zeros; /* the flags - + space # 0 */
    int width;
    int precision; /* -1: none */
    char letter;
};

/* Significant digits, the first of which has the value 10^exponent. Zero has none. */
struct digits {
    char text[PL_NUMBER_DIGITS_MAX];
    int count;
    int exponent;
};

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static int take_two_digits(const char **at, const char *end)
{
    int value = 0;

    for (int i = 0; i < 2 && *at < end && isdigit((unsigned char)**at); i++)
        value = value * 10 + *(*at)++ - '0';
    return value;
}

static bool parse(struct pl_bytes text, struct conversion *out)
{
    const char *at = text.data, *end = at + text.len;

    *out = (struct conversion){ .precision = -1 };
    if (at == end || *at++ != '%')
        return false;
    for (; at < end && is_one_of(*at, "-+ #0"); at++) {
        out->left |= *at == '-';
        out->plus |= *at == '+';
        out->space |= *at == ' ';
        out->alternate |= *at == '#';
        out->zeros |= *at == '0';
    }
    out->width = take_two_digits(&at, end);
    if (at < end && *at == '.') {
        at++;
        out->precision = take_two_digits(&at, end);
    }
    out->letter = end[-1];
    return end - at == 1 && is_one_of(out->letter, "feEgGdi");
}

static struct digits digits_of(const struct pl_number *number)
{
    struct digits digits = { .count = 0 };

    for (unsigned __int128 rest = number->coefficient; rest != 0; rest /= 10) {
        memmove(digits.text + 1, digits.text, sizeof digits.text - 1);
        digits.text[0] = (char)('0' + (int)(rest % 10));
        digits.exponent = number->exponent + digits.count++;
    }
    return digits;
}

/* Round to `count` significant digits. `count` is negative if the number is far below the last place shown. */
static void round_to(struct digits *digits, int count)
{
    bool up;

    if (count >= digits->count)
        return;
    up = count >= 0 && digits->text[count] >= '5';
    while (count > 0 && digits->text[count - 1] == (up ? '9' : '0'))
        count--;
    digits->count = count > 0 ? count : 0;
    if (up && count > 0)
        digits->text[count - 1]++;
    else if (up)
        *digits = (struct digits){ .text = "1", .count = 1, .exponent = digits->exponent + 1 };
}

/* Write at least `before` digits before the point, and exactly `after` behind it. Returns the length. */
static int write_fixed(const struct digits *digits, int before, int after, bool always_point, char *to)
{
    int len = 0;

    if (digits->count > 0 && digits->exponent >= before)
        before = digits->exponent + 1;
    for (int power = before - 1; power >= -after; power--) {
        int i = digits->exponent - power;

        to[len++] = (char)(i >= 0 && i < digits->count ? digits->text[i] : '0');
        if (power == 0 && (after > 0 || always_point))
            to[len++] = '.';
    }
    return len;
}

static int write_scientific(struct digits digits, int after, const struct conversion *c, char *to)
{
    int exponent = digits.exponent, len;

    digits.exponent = 0;
    len = write_fixed(&digits, 1, after, c->alternate, to);
    return len + snprintf(to + len, EXPONENT_BYTES_MAX, "%c%+03d", is_one_of(c->letter, "EG") ? 'E' : 'e',
                          exponent);
}

static int write_general(struct digits digits, int precision, const struct conversion *c, char *to)
{
    int shown;

    round_to(&digits, precision);
    shown = c->alternate ? precision : digits.count;
    if (digits.exponent < -4 || digits.exponent >= precision)
        return write_scientific(digits, shown - 1, c, to);
    return write_fixed(&digits, 1, shown > digits.exponent ? shown - 1 - digits.exponent : 0, c->alternate,
                       to);
}

static int write_magnitude(struct digits digits, const struct conversion *c, char *to)
{
    int precision = c->precision < 0 ? DEFAULT_PRECISION : c->precision;

    switch (c->letter) {
    case 'f':
        round_to(&digits, digits.exponent + 1 + precision);
        return write_fixed(&digits, 1, precision, c->alternate, to);
    case 'e':
    case 'E':
        round_to(&digits, precision + 1);
        return write_scientific(digits, precision, c, to);
    case 'g':
    case 'G':
        return write_general(digits, precision > 0 ? precision : 1, c, to);
    default:
        return write_fixed(&digits, c->precision < 0 ? 1 : c->precision, 0, false, to);
    }
}

static char *fill(char *to, char c, int count)
{
    for (int i = 0; i < count; i++)
        *to++ = c;
    return to;
}

int pl_decimal_format(const struct pl_number *number, struct pl_bytes conversion,
                      char out[PL_DECIMAL_FORMATTED_MAX], struct pl_reason *why)
{
    char magnitude[PL_DECIMAL_FORMATTED_MAX];
    struct conversion c;
    const char *sign;
    int len, padding;

    if (!parse(conversion, &c))
        return pl_reason_set(why, PL_EINVALID,
                             "invalid conversion for a decimal: expected one such as '%%.2f'");
    if (is_one_of(c.letter, "di") && number->exponent < 0)
        return pl_reason_set(why, PL_EINVALID, "number has no integer representation");
    if (c.left || (is_one_of(c.letter, "di") && c.precision >= 0))
        c.zeros = false;
    sign = number->negative ? "-" : c.plus ? "+" : c.space ? " " : "";
    len = write_magnitude(digits_of(number), &c, magnitude);
    padding = c.width - len - (int)strlen(sign);
    out = fill(out, ' ', c.left || c.zeros ? 0 : padding);
    out = fill(stpcpy(out, sign), '0', c.zeros ? padding : 0);
    out = fill(mempcpy(out, magnitude, (size_t)len), ' ', c.left ? padding : 0);
    *out = '\0';
    return 0;
}
