/* The entries of imports by release 0.2.0, which followers still apply. Only they have a flag, and can leave holes. */
#include "harness.h"

#include "entry/entry.h"
#include "store/page-hash.h"

void test_imports(void) {
  ql_store *store = store_new_blank("holes");
  sqlite3 *writer = conn_open(store, WRITER);
  SQL(writer, "CREATE TABLE t(a)");
  for (int i = 0; i < 20; i++) SQL(writer, "INSERT INTO t VALUES (randomblob(3000))");
  ql_publish(store, 100);
  conn_close(writer);

  ql_pin *before = ql_pin_take(store, 0);
  const uint8_t *page;
  CHECK_EQUAL(ql_pin_page(before, 8, &page), SQLITE_OK);
  uint8_t entry[QL_ENTRY_HEADER + QL_RECORD_HEADER] = {QL_ENTRY_FORMAT, QL_ENTRY_IMPORT};
  ql_put_u32(entry + 4, before->mark.page_count);
  ql_put_u32(entry + 8, 1);
  ql_put_u32(entry + 12, sizeof entry);
  ql_put_u64(entry + 16, before->mark.checksum);
  ql_put_u64(entry + 24, before->mark.checksum ^ ql_hash_page(8, page));
  ql_put_u32(entry + QL_ENTRY_HEADER, 8);
  ql_put_u16(entry + QL_ENTRY_HEADER + 4, QL_RECORD_GONE);
  CHECK_EQUAL(ql_apply(store, entry, sizeof entry, 0), SQLITE_OK);

  ql_pin *after = ql_pin_take(store, 0);
  CHECK_EQUAL(ql_pin_page(after, 8, &page), QL_HOLE);
  CHECK_EQUAL(ql_pin_page(after, 9, &page), SQLITE_OK);
  CHECK_EQUAL(ql_pin_page(before, 8, &page), SQLITE_OK);
  ql_pin_release(before);
  ql_pin_release(after);
  check_hashes(store);
  check_structure(store);
  ql_store_drop(store);
}
