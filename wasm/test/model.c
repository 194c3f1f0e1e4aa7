/* Random operations on the pages of replicated stores, with little page memory, a disk that deletes roots as early as it may, and
** reads and allocations that fail. Each pin must read what a model says. The writer also acts between any two loads of a reader of
** another instance, so a race repeats with its seed. There is no SQL, because that would leave no holes. */
#include "harness.h"
#include "store/page-hash.h"

#define PLACES 20 /* pages that are used; the others are holes */
#define DATABASES 3
#define SPECULATIVE_MAX 4
#define PINS 6
#define FRAME_BYTES (24 + QL_PAGE_SIZE)

typedef struct {
  uint64_t hashes[PLACES]; /* 0: a hole */
  uint32_t page_count;
} content;

typedef struct {
  ql_store *store;
  ql_pin *checkpoint; /* pinned, and not written yet */
  disk_image *written; /* its root has not arrived yet */
} replica;

typedef struct {
  replica replicas[2]; /* leader and follower */
  content versions[1 + SPECULATIVE_MAX]; /* C to S of the leader */
  uint32_t speculative;
} database;

typedef struct {
  ql_pin *pin;
  content seen;
} snapshot;

static database databases[DATABASES];
static snapshot snapshots[PINS];
static uint32_t serial, failures, adoptions, remote_reads;

/* Some pages share a chunk, and some have one for themselves. */
static uint32_t pgno_of(uint32_t place) { return place < 8 ? place + 1 : (place - 7) * 37; }

static uint64_t checksum_of(const content *model) {
  uint64_t checksum = 0;
  for (uint32_t place = 0; place < PLACES; place++) checksum ^= model->hashes[place];
  return checksum;
}

static void check_mark(const ql_mark *mark, const content *model) {
  CHECK(mark->checksum == checksum_of(model));
  CHECK_EQUAL(mark->page_count, model->page_count);
}

static void check_page(const content *model, uint32_t place, int code, const uint8_t *page) {
  CHECK_EQUAL(code, model->hashes[place] ? SQLITE_OK : QL_HOLE);
  CHECK(code == QL_HOLE || ql_hash_page(pgno_of(place), page) == model->hashes[place]);
}

/* ---- Failures */

static void arm_failures(void) {
  fail_allocation_after(random_below(6) ? -1 : (int64_t)random_below(1 + random_below(30)), (int)random_below(2));
  fail_read_after(random_below(6) ? -1 : (int64_t)random_below(1 + random_below(8)));
}

/* Ends the failures. Any code but these three needs one as its cause. */
static int has_failed(int code) {
  uint8_t out[4];
  int is_failure = code != SQLITE_OK && code != QL_HOLE && code != QL_DOOMED;
  if (code == QL_UNREADABLE) CHECK(read_was_refused());
  else if (code == SQLITE_NOMEM || code == SQLITE_IOERR_NOMEM) CHECK(allocation_was_refused());
  else if (is_failure) CHECK_EQUAL(code, SQLITE_OK);
  CHECK_EQUAL(code == QL_UNREADABLE, read_was_refused());
  CHECK_EQUAL(ql_damage_take(out) != 0, read_was_refused());
  fail_allocation_after(-1, 0);
  fail_read_after(-1);
  failures += is_failure;
  return is_failure;
}

#define FAILS(call) (arm_failures(), has_failed(call))
/* A call that fails has no effect, so it can be repeated. */
#define RETRY(call) \
  while (FAILS(call)) background()

/* ---- Work that may happen between any two calls */

static void step_checkpoint(replica *one) {
  if (one->written) {
    disk_finish(one->written, one->store);
    one->written = 0;
  } else if (one->checkpoint) {
    one->written = disk_write(one->checkpoint);
    ql_pin_release(one->checkpoint);
    one->checkpoint = 0;
  } else {
    one->checkpoint = ql_pin_take(one->store, 0);
  }
}

/* With `load`, it reads as SQLite does. */
static void read_pin(ql_pin *pin, const content *model, int load) {
  check_mark(&pin->mark, model);
  for (uint32_t place = 0; place < PLACES && pgno_of(place) <= model->page_count; place++) {
    if (random_below(2)) continue;
    const uint8_t *page = 0;
    uint32_t pgno = pgno_of(place);
    int code;
    while (FAILS(code = load ? ql_page_read(pin->store, pgno, pin->mark.version, 1, &page) : ql_pin_page(pin, pgno, &page))) continue;
    check_page(model, place, code, page);
  }
}

static void step_snapshot(snapshot *one, database *of) {
  if (!one->pin) {
    uint32_t side = random_below(2), is_speculative = side == 0 && random_below(3) == 0;
    one->pin = ql_pin_take(of->replicas[side].store, (int)is_speculative);
    one->seen = of->versions[is_speculative ? of->speculative : 0];
  }
  if (!one->pin->doomed) read_pin(one->pin, &one->seen, (int)random_below(2));
  if (random_below(4)) return;
  ql_pin_release(one->pin);
  one->pin = 0;
}

static void background(void) {
  database *one = &databases[random_below(DATABASES)];
  replica *side = &one->replicas[random_below(2)];
  uint32_t what = random_below(16);
  if (what < 7) step_checkpoint(side);
  else if (what < 11) step_snapshot(&snapshots[random_below(PINS)], one);
  else if (what < 13) ql_evict_pages(random_below(2) ? 1e12 : random_below(40000));
  else if (what < 14 && random_below(2)) ql_unload_pages(side->store, 1 + random_below(300), random_below(200));
  else if (what < 14) ql_load_pages(side->store, 1 + random_below(300), random_below(50));
  else if (what < 15) ql_set_page_memory(random_below(300000));
  else ql_readers_collect();
  CHECK_EQUAL(ql_maintain_pages(), ql_dirty_pages());
  disk_collect();
}

/* ---- Changes */

static void resize(content *model) {
  uint32_t last = random_below(4) ? PLACES - 1 - random_below(4) : random_below(PLACES);
  model->page_count = pgno_of(last);
  for (uint32_t place = last + 1; place < PLACES; place++) model->hashes[place] = 0;
}

/* Most pages differ in a few bytes, and are replicated as deltas. */
static void new_page(content *model, uint32_t place, uint8_t *page) {
  memset(page, random_below(5) ? 0 : (int)random_below(256), QL_PAGE_SIZE);
  if (place == 0) {
    ql_blank_page1(page);
    ql_put_be32(page + 28, model->page_count);
  }
  ql_put_u32(page + 200 + random_below(3000), ++serial);
  if (pgno_of(place) <= model->page_count) model->hashes[place] = ql_hash_page(pgno_of(place), page);
}

/* Writes frames as SQLite does. Some pages are written twice, or are beyond the end. Returns 0 after a rollback. */
static int write_transaction(ql_store *store, content *model) {
  ql_file file = {.store = store};
  ql_wal_file wal = {.main = &file};
  uint32_t frames = 1 + random_below(8), is_resized = random_below(3) == 0;
  if (is_resized) resize(model);
  RETRY(ql_transaction_begin(store, &file, 0));
  for (uint32_t i = 0; i < frames; i++) {
    uint8_t frame[FRAME_BYTES] = {0};
    uint32_t place = is_resized && i == 0 ? 0 : random_below(PLACES);
    new_page(model, place, frame + 24);
    ql_put_be32(frame, pgno_of(place));
    if (i == frames - 1) ql_put_be32(frame + 4, model->page_count);
    RETRY(ql_wal_methods.xWrite(&wal.base, frame, sizeof frame, 32 + i * FRAME_BYTES));
    if (random_below(3) == 0) background();
  }
  int commits = random_below(10) > 0;
  if (commits) ql_transaction_commit(store, frames, model->page_count);
  else ql_transaction_rollback(store);
  return commits;
}

static void commit(database *one) {
  if (one->speculative == SPECULATIVE_MAX) return;
  content next = one->versions[one->speculative];
  if (write_transaction(one->replicas[0].store, &next)) one->versions[++one->speculative] = next;
}

/* Stages the records one by one. Returns 0 if it has to begin again. */
static int stage(ql_store *store, entry_copy entry) {
  uint8_t header[QL_ENTRY_HEADER];
  memcpy(header, entry.bytes, sizeof header);
  header[1] |= QL_ENTRY_PARTED;
  for (uint32_t at = sizeof header, length; at < entry.length; at += length) {
    length = QL_RECORD_HEADER + ql_get_u16(entry.bytes + at + 6);
    RETRY(ql_stage_part(store, entry.bytes + at, length));
    if (random_below(3) == 0) background();
  }
  if (!FAILS(ql_stage_apply(store, header, sizeof header, 0))) return 1;
  ql_stage_drop(store);
  return 0;
}

static void publish(database *one) {
  if (one->speculative == 0) return;
  ql_store *follower = one->replicas[1].store;
  entry_copy entry = entry_take(one->replicas[0].store, 0);
  if (entry.length > QL_ENTRY_HEADER && random_below(3) == 0) {
    while (!stage(follower, entry)) continue;
  } else {
    RETRY(ql_apply(follower, entry.bytes, entry.length, 0));
  }
  free(entry.bytes);
  CHECK_EQUAL(ql_publish(one->replicas[0].store, 1), 1);
  memmove(one->versions, one->versions + 1, one->speculative-- * sizeof(content));
}

static void abort_all(database *one) {
  CHECK_EQUAL(ql_abort(one->replicas[0].store), one->speculative);
  one->speculative = 0;
}

static void drop(replica *one) {
  if (one->written) disk_finish(one->written, 0);
  if (one->store) ql_store_drop(one->store);
  if (one->checkpoint) ql_pin_release(one->checkpoint);
  memset(one, 0, sizeof *one);
}

/* Replaces the database by a clone of the source, or lets it adopt the source. A blank source has no root. */
static void replace(database *one, const database *source, int is_clone) {
  if (one->replicas[0].store) abort_all(one);
  for (int side = 0; side < 2; side++) {
    char name[20];
    snprintf(name, sizeof name, "store%u", ++serial);
    replica *target = &one->replicas[side];
    ql_store *from = source ? source->replicas[side].store : store_new_blank("blank");
    if (is_clone) drop(target);
    while (FAILS(is_clone ? ql_store_clone(from, name, &target->store) : ql_store_adopt(target->store, from))) continue;
    one->versions[0] = source ? source->versions[0] : (content){.hashes = {committed_checksum(from)}, .page_count = 1};
    if (!source) ql_store_drop(from);
  }
  adoptions += !is_clone;
}

static void check_database(const database *one) {
  for (int side = 0; side < 2; side++) {
    ql_store *store = one->replicas[side].store;
    check_mark(&store->committed, &one->versions[0]);
    check_mark(&store->speculative, &one->versions[side == 0 ? one->speculative : 0]);
    check_structure(store);
  }
}

static void foreground(database *one) {
  database *other = &databases[random_below(DATABASES)];
  uint32_t what = random_below(100);
  if (what < 42) commit(one);
  else if (what < 86) publish(one);
  else if (what < 90) abort_all(one);
  else if (what < 91) ql_evict_readers(one->replicas[random_below(2)].store, 1e15);
  else replace(one, one == other || random_below(8) == 0 ? 0 : other, what < 93);
  check_database(one);
}

/* ---- A reader of another instance */

static database *read_database;
static uint32_t read_side;

/* Mostly what matters to the reader: its database changes, gets a root, and loses pages and old roots. */
static void act_meanwhile(void) {
  if (random_below(12)) return;
  for (uint32_t steps = random_below(4); steps > 0; steps--) foreground(read_database);
  for (uint32_t steps = random_below(4); steps > 0; steps--) step_checkpoint(&read_database->replicas[read_side]);
  if (random_below(2)) ql_evict_pages(1e12);
  background();
}

static void read_remotely(void) {
  read_database = &databases[random_below(DATABASES)];
  read_side = random_below(2);
  ql_store *store = read_database->replicas[read_side].store;
  uint32_t id = ql_store_id(store);
  content seen = read_database->versions[0];
  int pin = ql_reader_pin(sharing, 0, store, id);
  CHECK(pin >= 0);
  check_mark(&sharing->readers[0].mark, &seen);
  for (uint32_t reads = 1 + random_below(4); reads > 0; reads--) {
    uint8_t page[QL_PAGE_SIZE];
    uint32_t place = random_below(PLACES);
    if (pgno_of(place) > seen.page_count) continue;
    interleave = act_meanwhile;
    int code = remote_read(store, id, pin, pgno_of(place), page);
    interleave = 0;
    if (code == QL_FILE_DOOMED) CHECK(ql_store_id(store) != id);
    else if (code == SQLITE_ERROR_SNAPSHOT) CHECK(store->shown.evicted_through > 0 || ql_store_id(store) != id);
    else check_page(&seen, place, code, page);
    remote_reads++;
  }
  ql_reader_unpin(store, (uint32_t)pin);
}

/* Without pins and with all pages on disk, nothing has to stay in memory. */
static void check_all_is_evictable(void) {
  for (int i = 0; i < PINS; i++) {
    if (snapshots[i].pin) ql_pin_release(snapshots[i].pin);
    snapshots[i].pin = 0;
  }
  ql_readers_collect();
  for (int i = 0; i < 2 * DATABASES; i++) {
    replica *one = &databases[i / 2].replicas[i % 2];
    abort_all(&databases[i / 2]);
    while (one->checkpoint || one->written) step_checkpoint(one);
    disk_checkpoint(one->store);
  }
  ql_set_page_memory(0);
  CHECK_EQUAL(ql_maintain_pages(), 0);
  ql_evict_pages(1e12);
  CHECK_EQUAL(ql_page_table_bytes(), 0);
  CHECK_EQUAL(disk_collect(), 2 * DATABASES);
}

void test_model(uint32_t rounds) {
  sharing = ql_share();
  CHECK_EQUAL(ql_reader_attach(0), SQLITE_OK);
  double misses = ql_cache_misses();
  uint32_t late_reads = disk_late_reads();
  for (int i = 0; i < DATABASES; i++) replace(&databases[i], 0, 1);
  for (uint32_t i = 1; i <= 4 * rounds; i++) {
    uint32_t what = random_below(10);
    if (what < 3) foreground(&databases[random_below(DATABASES)]);
    else if (what < 5) read_remotely();
    else background();
    if (i % 1000 == 0) check_all_is_evictable();
  }
  check_all_is_evictable();
  for (int i = 0; i < 2 * DATABASES; i++) drop(&databases[i / 2].replicas[i % 2]);
  ql_reader_detach(0);
  ql_set_page_memory(1e18);
  printf(" %.0f misses, %u failures, %u adoptions, %u remote reads, %u of deleted roots;", ql_cache_misses() - misses, failures,
         adoptions, remote_reads, disk_late_reads() - late_reads);
}
