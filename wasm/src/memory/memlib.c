/* memcpy and related functions of the module. clang compiles memcpy to the memory.copy instruction,
** which V8 executes slowly for short lengths. For these, a few moves of vectors or words are
** several times faster. Compiled with -fno-builtin, so that a loop in memcpy does not become a call
** of memcpy. */
#include <stddef.h>
#include <stdint.h>
#include <wasm_simd128.h>

#include "sql/watchdog.h"

/* Above these lengths, the instructions memory.copy and memory.fill are faster than our loops. */
#define COPY_INSTRUCTION_FROM 256
#define MOVE_INSTRUCTION_FROM 64

typedef struct __attribute__((packed, aligned(1), may_alias)) { uint64_t v; } word64;
typedef struct __attribute__((packed, aligned(1), may_alias)) { uint32_t v; } word32;
typedef struct __attribute__((packed, aligned(1), may_alias)) { uint16_t v; } word16;

static inline uint64_t get64(const unsigned char *p) { return ((const word64 *)p)->v; }
static inline uint32_t get32(const unsigned char *p) { return ((const word32 *)p)->v; }
static inline uint16_t get16(const unsigned char *p) { return ((const word16 *)p)->v; }
static inline void put64(unsigned char *p, uint64_t v) { ((word64 *)p)->v = v; }
static inline void put32(unsigned char *p, uint32_t v) { ((word32 *)p)->v = v; }
static inline void put16(unsigned char *p, uint16_t v) { ((word16 *)p)->v = v; }

static inline void copy_instruction(void *to, const void *from, size_t n) {
  ql_consume_fuel(n);
  __asm__("local.get %0\n local.get %1\n local.get %2\n memory.copy 0,0" ::"r"(to), "r"(from), "r"(n) : "memory");
}

static inline void fill_instruction(void *to, int c, size_t n) {
  ql_consume_fuel(n);
  __asm__("local.get %0\n local.get %1\n local.get %2\n memory.fill 0" ::"r"(to), "r"(c), "r"(n) : "memory");
}

/* Copies less than 16 bytes as two words that may overlap. Reads both before it writes. */
static inline void copy_short(unsigned char *d, const unsigned char *s, size_t n) {
  if (n >= 8) {
    uint64_t x = get64(s), y = get64(s + n - 8);
    put64(d, x);
    put64(d + n - 8, y);
  } else if (n >= 4) {
    uint32_t x = get32(s), y = get32(s + n - 4);
    put32(d, x);
    put32(d + n - 4, y);
  } else if (n >= 2) {
    uint16_t x = get16(s), y = get16(s + n - 2);
    put16(d, x);
    put16(d + n - 2, y);
  } else if (n) {
    *d = *s;
  }
}

void *memcpy(void *restrict to, const void *restrict from, size_t n) {
  unsigned char *d = to;
  const unsigned char *s = from;
  if (n > COPY_INSTRUCTION_FROM) {
    copy_instruction(to, from, n);
  } else if (n >= 16) {
    for (size_t i = 0; i + 16 <= n; i += 16) wasm_v128_store(d + i, wasm_v128_load(s + i));
    wasm_v128_store(d + n - 16, wasm_v128_load(s + n - 16));
  } else {
    copy_short(d, s, n);
  }
  return to;
}

void *memmove(void *to, const void *from, size_t n) {
  unsigned char *d = to;
  const unsigned char *s = from;
  if (n > MOVE_INSTRUCTION_FROM) {
    copy_instruction(to, from, n);
  } else if (n >= 16) {
    v128_t part[4], last = wasm_v128_load(s + n - 16);
    size_t count = 0;
    for (size_t i = 0; i + 16 <= n; i += 16) part[count++] = wasm_v128_load(s + i);
    for (size_t i = 0; i < count; i++) wasm_v128_store(d + 16 * i, part[i]);
    wasm_v128_store(d + n - 16, last);
  } else {
    copy_short(d, s, n);
  }
  return to;
}

void *memset(void *to, int c, size_t n) {
  unsigned char *d = to;
  if (n > COPY_INSTRUCTION_FROM) {
    fill_instruction(to, c, n);
    return to;
  }
  if (n >= 16) {
    v128_t v = wasm_i8x16_splat((int8_t)c);
    for (size_t i = 0; i + 16 <= n; i += 16) wasm_v128_store(d + i, v);
    wasm_v128_store(d + n - 16, v);
    return to;
  }
  uint64_t word = 0x0101010101010101ull * (unsigned char)c;
  unsigned char pattern[16];
  put64(pattern, word);
  put64(pattern + 8, word);
  copy_short(d, pattern, n);
  return to;
}

/* Orders two unequal words by their first different byte in memory, which is the lowest one in
** little-endian. */
static inline int order64(uint64_t x, uint64_t y) {
  int shift = __builtin_ctzll(x ^ y) & ~7;
  return (int)(x >> shift & 0xff) - (int)(y >> shift & 0xff);
}

static inline int order32(uint32_t x, uint32_t y) {
  int shift = __builtin_ctz(x ^ y) & ~7;
  return (int)(x >> shift & 0xff) - (int)(y >> shift & 0xff);
}

int memcmp(const void *left, const void *right, size_t n) {
  const unsigned char *a = left, *b = right;
  if (n > COPY_INSTRUCTION_FROM) ql_consume_fuel(n);
  for (; n >= 16; a += 16, b += 16, n -= 16) {
    uint32_t differing = (uint32_t)wasm_i8x16_bitmask(wasm_i8x16_ne(wasm_v128_load(a), wasm_v128_load(b)));
    if (differing) {
      int at = __builtin_ctz(differing);
      return (int)a[at] - (int)b[at];
    }
  }
  /* The rest is compared as two words. They may overlap, which is harmless because the second is
  ** used only if the first is equal. */
  if (n >= 8) {
    uint64_t x = get64(a), y = get64(b);
    if (x == y) x = get64(a + n - 8), y = get64(b + n - 8);
    return x == y ? 0 : order64(x, y);
  }
  if (n >= 4) {
    uint32_t x = get32(a), y = get32(b);
    if (x == y) x = get32(a + n - 4), y = get32(b + n - 4);
    return x == y ? 0 : order32(x, y);
  }
  for (; n; n--, a++, b++) {
    if (*a != *b) return (int)*a - (int)*b;
  }
  return 0;
}

/* ---- String functions that SQLite calls on values of any length. build.sh wraps those of the C
** library, so that they consume the watchdog's fuel (watchdog.h). */

void *__real_memchr(const void *bytes, int c, size_t n);
char *__real_strchr(const char *text, int c);
size_t __real_strcspn(const char *text, const char *set);
size_t __real_strlen(const char *text);
size_t __real_strspn(const char *text, const char *set);

static inline size_t metered(size_t bytes) {
  ql_consume_fuel(bytes);
  return bytes;
}

void *__wrap_memchr(const void *bytes, int c, size_t n) { return __real_memchr(bytes, c, metered(n)); }
size_t __wrap_strcspn(const char *text, const char *set) { return metered(__real_strcspn(text, set)); }
size_t __wrap_strlen(const char *text) { return metered(__real_strlen(text)); }
size_t __wrap_strspn(const char *text, const char *set) { return metered(__real_strspn(text, set)); }

char *__wrap_strchr(const char *text, int c) {
  char *found = __real_strchr(text, c);
  ql_consume_fuel(found ? (size_t)(found - text) : __real_strlen(text));
  return found;
}

int strncmp(const char *left, const char *right, size_t n) {
  size_t at = 0;
  while (at < n && left[at] && left[at] == right[at]) at++;
  return metered(at) == n ? 0 : (unsigned char)left[at] - (unsigned char)right[at];
}

int strcmp(const char *left, const char *right) { return strncmp(left, right, SIZE_MAX); }
