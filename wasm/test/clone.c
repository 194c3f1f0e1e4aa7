/* Clones share pages until one of the stores changes them. Changes of one store are not visible in the other. */
#include "harness.h"

static uint64_t digest_of(ql_store *store) {
  sqlite3 *conn = conn_open(store, 0);
  uint64_t seen = digest(conn);
  check_integrity(conn);
  conn_close(conn);
  return seen;
}

static ql_store *clone_new(ql_store *source, const char *name) {
  ql_store *clone;
  CHECK_EQUAL(ql_store_clone(source, name, &clone), SQLITE_OK);
  CHECK(clone == ql_store_find(name));
  CHECK(committed_checksum(clone) == committed_checksum(source));
  CHECK_EQUAL(clone->committed.page_count, source->committed.page_count);
  check_structure(clone);
  check_hashes(clone);
  return clone;
}

static ql_store *filled(const char *name, sqlite3 **writer) {
  ql_store *store = store_new_blank(name);
  *writer = conn_open(store, WRITER);
  SQL(*writer, "PRAGMA auto_vacuum = 2; VACUUM; CREATE TABLE t(a INTEGER PRIMARY KEY, b); INSERT INTO t(b) "
               "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<400) SELECT randomblob(3000) FROM n");
  ql_publish(store, 100);
  return store;
}

static void pages_are_shared_until_they_change(void) {
  sqlite3 *writer, *cloned;
  ql_store *source = filled("source", &writer);
  uint32_t used = ql_pages_used();
  uint64_t before = digest_of(source);
  ql_store *clone = clone_new(source, "clone");
  CHECK_EQUAL(ql_pages_used(), used);

  cloned = conn_open(clone, WRITER);
  SQL(cloned, "UPDATE t SET b = 'changed' WHERE a = 7");
  ql_publish(clone, 1);
  CHECK(ql_pages_used() > used && ql_pages_used() < used + 10);
  CHECK(digest_of(source) == before);
  uint64_t changed = digest_of(clone);
  CHECK(changed != before);

  SQL(writer, "DELETE FROM t; PRAGMA incremental_vacuum; VACUUM");
  ql_publish(source, 100);
  CHECK(digest_of(clone) == changed);
  check_hashes(clone);
  check_structure(source);
  check_structure(clone);
  conn_close(writer);
  ql_store_drop(source);
  CHECK(digest_of(clone) == changed);
  conn_close(cloned);
  ql_store_drop(clone);
}

static void a_clone_has_what_is_committed_and_nothing_else(void) {
  sqlite3 *writer;
  ql_store *source = filled("source", &writer), *clone, *empty = store_new("empty");
  uint64_t committed = digest_of(source);
  CHECK_EQUAL(ql_store_clone(empty, "clone", &clone), QL_NOT_A_DATABASE);
  CHECK_EQUAL(ql_store_clone(source, "source", &clone), QL_EXISTS);
  CHECK_EQUAL(ql_store_clone(source, "", &clone), SQLITE_MISUSE);
  ql_store_drop(empty);
  SQL(writer, "UPDATE t SET b = 1; CREATE TABLE speculative(a)");
  SQL(writer, "BEGIN; DELETE FROM t");
  clone = clone_new(source, "clone");
  CHECK(digest_of(clone) == committed);
  SQL(writer, "COMMIT");
  ql_store *later = 0;
  CHECK_EQUAL(ql_publish(source, 1), 1);
  later = clone_new(source, "later");
  CHECK(ql_abort(source) > 0);
  CHECK(digest_of(clone) == committed);
  CHECK(digest_of(later) == digest_of(source));
  conn_close(writer);
  ql_store_drop(clone);
  ql_store_drop(source);
  check_hashes(later);
  ql_store_drop(later);
}

static void work_under_way_in_the_source_goes_on(void) {
  sqlite3 *writer;
  ql_store *source = filled("source", &writer), *follower = clone_new(source, "follower");
  uint64_t before = digest_of(source);
  SQL(writer, "PRAGMA cache_size = 5; BEGIN; UPDATE t SET b = randomblob(3000)");
  CHECK(source->transaction.frame_count > 100);
  ql_store *clone = clone_new(source, "clone");
  SQL(writer, "COMMIT");
  CHECK(digest_of(clone) == before);

  uint8_t out[32], header[QL_ENTRY_HEADER];
  CHECK_EQUAL(ql_encode(source, 0, 0, 1 << 30, out), SQLITE_OK);
  memcpy(header, ql_entry_bytes(), sizeof header);
  header[1] |= QL_ENTRY_PARTED;
  CHECK_EQUAL(ql_stage_part(follower, ql_entry_bytes() + sizeof header, ql_get_u32(out + 4) - sizeof header), SQLITE_OK);
  ql_store *other = clone_new(follower, "other");
  CHECK_EQUAL(ql_stage_apply(follower, header, sizeof header, 0), SQLITE_OK);
  ql_publish(source, 1);
  CHECK(digest_of(follower) == digest_of(source));
  CHECK(digest_of(other) == before);
  conn_close(writer);
  ql_store *stores[] = {source, follower, clone, other};
  for (int i = 0; i < 4; i++) {
    check_structure(stores[i]);
    check_hashes(stores[i]);
    ql_store_drop(stores[i]);
  }
}

/* Old versions of the source are freed with its readers. The clone keeps the pages that it shares. */
static void readers_of_the_source_keep_their_snapshots(void) {
  sqlite3 *writer;
  ql_store *source = filled("source", &writer);
  uint64_t old = digest_of(source);
  sqlite3 *reader = conn_open(source, 0);
  SQL(reader, "BEGIN; SELECT count(*) FROM t");
  SQL(writer, "UPDATE t SET b = randomblob(2000)");
  ql_publish(source, 1);
  ql_store *clone = clone_new(source, "clone");
  uint64_t cloned = digest_of(clone);
  SQL(writer, "UPDATE t SET b = randomblob(1000)");
  ql_publish(source, 1);
  CHECK(digest(reader) == old);
  SQL(reader, "COMMIT");
  check_structure(source);
  conn_close(writer);
  conn_close(reader);
  ql_store_drop(source);
  CHECK(digest_of(clone) == cloned);
  ql_store_drop(clone);
}

static void a_refused_allocation_leaves_no_clone(void) {
  sqlite3 *writer;
  ql_store *source = filled("source", &writer);
  uint32_t pages = ql_pages_used(), records = ql_page_version_count(), stores = ql_store_count();
  uint32_t refusals = 0;
  for (int64_t k = 0;; k += 1 + random_below(4)) {
    ql_store *clone;
    fail_allocation_after(k, 0);
    int code = ql_store_clone(source, "clone", &clone);
    fail_allocation_after(-1, 0);
    if (code == SQLITE_OK) {
      ql_store_drop(clone);
      break;
    }
    refusals++;
    CHECK_EQUAL(code, SQLITE_NOMEM);
    CHECK_EQUAL(ql_pages_used(), pages);
    CHECK_EQUAL(ql_page_version_count(), records);
    CHECK_EQUAL(ql_store_count(), stores);
  }
  CHECK(refusals > 5);
  check_hashes(source);
  conn_close(writer);
  ql_store_drop(source);
}

static void a_clone_takes_the_root_and_the_dirty_pages(void) {
  sqlite3 *writer;
  ql_store *source = filled("source", &writer), *clone;
  disk_checkpoint(source);
  SQL(writer, "UPDATE t SET b = 'changed' WHERE a = 7");
  ql_publish(source, 1);
  uint32_t records = ql_page_version_count();
  CHECK_EQUAL(ql_store_clone(source, "clone", &clone), SQLITE_OK);
  /* The cost does not depend on the number of pages. */
  CHECK(source->dirty_count > 0 && source->dirty_count < 10);
  CHECK_EQUAL(ql_page_version_count(), records + source->dirty_count);
  CHECK_EQUAL(clone->dirty_count, source->dirty_count);
  uint64_t seen = digest_of(source);
  conn_close(writer);
  ql_store_drop(source);
  CHECK_EQUAL(disk_collect(), 1);
  CHECK(digest_of(clone) == seen);
  ql_store_drop(clone);
}

/* ---- Random clones: each store must have the content that results from its own commits. */

#define FAMILY 6

typedef struct {
  ql_store *store;
  sqlite3 *writer;
  uint64_t committed;
} member;

static void member_drop(member *one) {
  if (!one->store) return;
  /* Drops the stores in either order. */
  if (random_below(2)) conn_close(one->writer);
  else {
    ql_store_drop(one->store);
    conn_close(one->writer);
    one->store = 0;
    return;
  }
  ql_store_drop(one->store);
  one->store = 0;
}

static void member_write(member *one) {
  switch (random_below(5)) {
    case 0:
      SQL(one->writer, "INSERT INTO t(b) VALUES (randomblob(%u)), (zeroblob(%u))", random_below(20000), random_below(9000));
      break;
    case 1:
      SQL(one->writer, "DELETE FROM t WHERE a %% 9 = %u", random_below(9));
      break;
    case 2:
      if (random_below(4) == 0) SQL(one->writer, "VACUUM");
      else SQL(one->writer, "PRAGMA incremental_vacuum(5)");
      break;
    default:
      SQL(one->writer, "UPDATE t SET b = randomblob(length(b)) WHERE a %% 17 = %u", random_below(17));
  }
}

static void member_step(member *one) {
  member_write(one);
  if (random_below(3) == 0) {
    if (ql_abort(one->store) > 0) {
      conn_close(one->writer);
      one->writer = conn_open(one->store, WRITER);
    }
    CHECK(digest_of(one->store) == one->committed);
  } else if (ql_publish(one->store, 100) > 0) {
    one->committed = digest_of(one->store);
  }
}

static void a_family_at_random(void) {
  member family[FAMILY] = {{0}};
  char name[20];
  family[0].store = filled("member0", &family[0].writer);
  family[0].committed = digest_of(family[0].store);
  uint32_t clones = 0;
  for (uint32_t i = 1; i <= 200; i++) {
    member *one = &family[random_below(FAMILY)], *other = &family[random_below(FAMILY)];
    if (one->store && random_below(4)) {
      member_step(one);
    } else if (other->store && one != other) {
      member_drop(one);
      snprintf(name, sizeof name, "member%u", i);
      *one = (member){.store = clone_new(other->store, name), .committed = other->committed};
      one->writer = conn_open(one->store, WRITER);
      clones++;
    }
    if (i % 20 == 0) {
      for (int k = 0; k < FAMILY; k++) {
        if (!family[k].store) continue;
        CHECK(digest_of(family[k].store) == family[k].committed);
        check_structure(family[k].store);
        check_hashes(family[k].store);
      }
    }
  }
  CHECK(clones > 20);
  for (int k = 0; k < FAMILY; k++) member_drop(&family[k]);
}

void test_clone(void) {
  pages_are_shared_until_they_change();
  a_clone_has_what_is_committed_and_nothing_else();
  work_under_way_in_the_source_goes_on();
  readers_of_the_source_keep_their_snapshots();
  a_refused_allocation_leaves_no_clone();
  a_clone_takes_the_root_and_the_dirty_pages();
  a_family_at_random();
}
