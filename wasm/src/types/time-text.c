#include "types/time-text.h"

#include <math.h>
#include <string.h>

#include "sqlite3.h"

/* The calendar repeats after 400 years. Years are counted from March, so that a leap day is their last. */
#define ERA_DAYS 146097
#define DAYS_BEFORE_1970 719468

typedef struct {
  int year, month, day;
} civil_date;

static int64_t days_of(civil_date date) {
  int64_t year = date.year - (date.month <= 2), era = ql_floor_to(year, 400) / 400, in_era = year - era * 400;
  int in_year = (153 * ((date.month + 9) % 12) + 2) / 5 + date.day - 1;
  return era * ERA_DAYS + in_era * 365 + in_era / 4 - in_era / 100 + in_year - DAYS_BEFORE_1970;
}

static civil_date date_of(int64_t days) {
  days += DAYS_BEFORE_1970;
  int era = (int)(ql_floor_to(days, ERA_DAYS) / ERA_DAYS), in_era = (int)(days - (int64_t)era * ERA_DAYS);
  int year = (in_era - in_era / 1460 + in_era / 36524 - in_era / (ERA_DAYS - 1)) / 365;
  int in_year = in_era - (365 * year + year / 4 - year / 100), from_march = (5 * in_year + 2) / 153;
  int month = (from_march + 2) % 12 + 1;
  return (civil_date){era * 400 + year + (month <= 2), month, in_year - (153 * from_march + 2) / 5 + 1};
}

/* ---- Reading */

typedef struct {
  const char *at, *end;
} reader;

static int at_digit(const reader *text) { return text->at < text->end && *text->at >= '0' && *text->at <= '9'; }

static int take(reader *text, const char *word) {
  int length = (int)strlen(word);
  if (text->end - text->at < length || sqlite3_strnicmp(text->at, word, length) != 0) return 0;
  text->at += length;
  return 1;
}

static int take_char(reader *text, char c) { return text->at < text->end && *text->at == c && text->at++; }

static int take_sign(reader *text) { return take_char(text, '-') ? -1 : take_char(text, '+'); }

static int take_number(reader *text, int digits, int max, int *value) {
  for (*value = 0; digits > 0 && at_digit(text); digits--) *value = *value * 10 + (*text->at++ - '0');
  return digits == 0 && *value <= max;
}

/* A year with a sign has six digits, as in JavaScript. */
static int take_date(reader *text, int64_t *days) {
  civil_date date;
  int sign = take_sign(text);
  if (!take_number(text, sign ? 6 : 4, 275760, &date.year) || !take_char(text, '-') || !take_number(text, 2, 12, &date.month) ||
      !take_char(text, '-') || !take_number(text, 2, 31, &date.day) || date.month == 0)
    return 0;
  if (sign < 0) date.year = -date.year;
  *days = days_of(date);
  return date_of(*days).day == date.day;
}

static int take_clock(reader *text, int64_t *us) {
  int hours, minutes, seconds = 0;
  double fraction = 0, power = 1;
  if (!take_number(text, 2, 24, &hours) || !take_char(text, ':') || !take_number(text, 2, 59, &minutes)) return 0;
  if (take_char(text, ':')) {
    if (!take_number(text, 2, 60, &seconds)) return 0;
    if (take_char(text, '.') && !at_digit(text)) return 0;
    for (; text->at[-1] == '.' || (power > 1 && at_digit(text)); text->at++) {
      if (power >= 1e15) continue;
      fraction = fraction * 10 + (*text->at - '0');
      power *= 10;
    }
  }
  *us = ((hours * 60 + minutes) * 60 + seconds) * QL_SECOND_US + (int64_t)rint(fraction / power * 1e6);
  return *us <= QL_DAY_US;
}

static int take_offset(reader *text, int64_t *us) {
  take_char(text, ' ');
  if (text->at == text->end || take(text, "Z") || take(text, "UTC")) return 1;
  int sign = take_sign(text), parts[3] = {0};
  if (!sign || !take_number(text, 2, 15, &parts[0])) return 0;
  for (int i = 1; i < 3 && text->at < text->end; i++) {
    take_char(text, ':');
    if (!take_number(text, 2, 59, &parts[i])) return 0;
  }
  *us = sign * ((parts[0] * 60 + parts[1]) * 60 + parts[2]) * QL_SECOND_US;
  return 1;
}

int ql_parse_time(const char *start, int bytes, int kind, int64_t *us) {
  if (bytes > 100) return 0;
  reader text = {start, start + bytes};
  while (take_char(&text, ' ')) continue;
  while (text.at < text.end && text.end[-1] == ' ') text.end--;
  reader special = text;
  int sign = take_sign(&special);
  if (kind != QL_TIME && !at_digit(&special) && take(&special, "infinity")) {
    *us = sign < 0 ? -QL_INFINITY_US : QL_INFINITY_US;
    return special.at == special.end;
  }
  int64_t days = 0, clock = 0, offset = 0;
  int has_date = text.end - text.at < 3 || text.at[2] != ':', has_clock = 1;
  if (has_date) {
    if (!take_date(&text, &days)) return 0;
    has_clock = take_char(&text, 'T') || take_char(&text, ' ') || take_char(&text, 't');
  }
  if (has_clock && !(take_clock(&text, &clock) && take_offset(&text, &offset))) return 0;
  if (text.at < text.end || !(kind == QL_TIME ? has_clock : has_date)) return 0;
  if (days < -100000000 || days > 100000000) return 0;
  *us = kind == QL_TIME ? clock : days * QL_DAY_US + (kind == QL_DATE ? 0 : kind == QL_TIMESTAMP ? clock : clock - offset);
  return *us >= -QL_INFINITY_US && *us <= QL_INFINITY_US;
}

/* ---- Writing */

static char *put_number(char *at, int value, int digits, char after) {
  for (int i = digits - 1; i >= 0; i--, value /= 10) at[i] = (char)('0' + value % 10);
  at[digits] = after;
  return at + digits + (after != 0);
}

/* With `digits` of -1, the fraction has no trailing zeros. */
static char *put_clock(char *at, int64_t us, int digits) {
  int seconds = (int)(us / QL_SECOND_US), fraction = (int)(us % QL_SECOND_US);
  at = put_number(at, seconds / 3600, 2, ':');
  at = put_number(at, seconds / 60 % 60, 2, ':');
  at = put_number(at, seconds % 60, 2, '.');
  at = digits == 3 ? put_number(at, fraction / 1000, 3, 0) : put_number(at, fraction, 6, 0);
  while (digits < 0 && at[-1] == '0') at--;
  return at - (at[-1] == '.');
}

static int format(char *text, int64_t us, int kind, char separator, int digits, const char *zone) {
  if (kind == QL_TIME) return (int)(put_clock(text, us, -1) - text);
  if (ql_is_infinite(us)) return (int)strlen(strcpy(text, us < 0 ? "-infinity" : "infinity"));
  int64_t midnight = ql_floor_to(us, QL_DAY_US);
  civil_date date = date_of(midnight / QL_DAY_US);
  char *at = put_number(text, date.year, 4, '-');
  at = put_number(at, date.month, 2, '-');
  at = put_number(at, date.day, 2, kind == QL_DATE ? 0 : separator);
  if (kind != QL_DATE) at = put_clock(at, us - midnight, digits);
  while (kind == QL_TIMESTAMPTZ && *zone) *at++ = *zone++;
  return (int)(at - text);
}

int ql_format_time(char *text, int64_t us, ql_type type) { return format(text, us, type.kind, 'T', type.precision <= 3 ? 3 : 6, "Z"); }

int ql_spell_time(char *text, int64_t us, int kind) { return format(text, us, kind, ' ', -1, "+00"); }
