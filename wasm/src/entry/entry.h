/* An entry is the encoded form of a commit. Its byte layout is documented in quorumlite.h. */
#ifndef QL_ENTRY_H
#define QL_ENTRY_H

#include <stdint.h>

#define QL_ENTRY_FORMAT 1
#define QL_RECORD_HEADER 8

enum { QL_RECORD_RAW = 1, QL_RECORD_DELTA = 2, QL_RECORD_GONE = 3 };

/* If the delta of a page would be larger than this, the whole page is encoded instead. */
#define QL_DELTA_BYTES_MAX (QL_PAGE_SIZE * 3 / 4)
#define QL_DELTA_TOO_LARGE 0xffffffffu

/* An entry's header. */
typedef struct {
  uint32_t flags;
  uint32_t page_count;
  uint32_t record_count;
  uint32_t length;
  uint64_t checksum_before;
  uint64_t checksum_after;
} ql_entry;

/* One page record. */
typedef struct {
  uint32_t pgno;
  uint32_t kind;
  uint32_t length;
  const uint8_t *payload;
} ql_record;

/* entry-encode.c: returns the address of the encoded entry, for callers whose addresses do not fit
** 32 bits (the native tests). */
const uint8_t *ql_entry_bytes(void);
/* Empties the entry buffer, and reserves space for one page in it. Then every commit can be encoded
** in fragments, even if no memory is free later. May fail with SQLITE_NOMEM. */
int ql_entry_prepare(void);

/* entry-format.c: checks the header of an entry. Its flags have to equal `flags`. Returns 0 or
** QL_MALFORMED. */
int ql_header_check(const uint8_t *bytes, uint32_t length, uint32_t flags);
/* Checks that the bytes are whole records with ascending page numbers, above *previous and up to
** `page_count`. Updates *previous and adds the number of records to *count. Returns 0 or
** QL_MALFORMED. */
int ql_records_check(const uint8_t *at, uint32_t length, uint32_t *previous, uint32_t page_count, uint32_t *count);
/* Reads the header of an entry, which must have been checked. */
void ql_entry_read(const uint8_t *bytes, ql_entry *out);
/* Reads the record at `at`, and returns the address of the next one. */
const uint8_t *ql_record_read(const uint8_t *at, ql_record *out);

/* page-delta.c: writes the ranges in which two pages differ (at most QL_DELTA_BYTES_MAX bytes).
** Returns their length, or QL_DELTA_TOO_LARGE. Pages are 8-byte aligned. */
uint32_t ql_delta_make(const uint8_t *base, const uint8_t *page, uint8_t *out);
/* Returns 1 if the ranges of a delta are well-formed: inside the page, ascending and not empty. */
int ql_delta_check(const uint8_t *delta, uint32_t length);
/* Writes the ranges of a delta into the page. The delta must have passed ql_delta_check. */
void ql_delta_apply(const uint8_t *delta, uint32_t length, uint8_t *page);

#endif
