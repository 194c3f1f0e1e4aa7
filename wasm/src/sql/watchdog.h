/* Stops SQLite at any point, without losing the page stores. A *run* is one call into SQLite for
** one connection (QL_RUN).
**
** SQLite polls for interrupts only between instructions of its virtual machine, but one instruction
** or one compilation can take hours. So its loops decrement a counter, the *fuel*
** (meter-loops.awk), and env.watchdog is called whenever the fuel is used up. The host may throw
** there, which unwinds the stack like a trap. The connection is then in an undefined state, and
** ql_abandon frees it without SQLite. That is safe because connections share nothing that SQLite
** changes: each has its own schema and page cache. */
#ifndef QL_WATCHDOG_H
#define QL_WATCHDOG_H

#include <stddef.h>
#include <stdint.h>

#include "base/instance.h"
#include "memory/sqlite-memory.h"

/* The state of the current run. It is volatile because it is read after a trap, which the compiler
** does not expect. */
extern QL_PER_INSTANCE volatile struct ql_run_state {
  ql_allocations *owner; /* the allocations of the running connection; 0 between runs */
  int critical;          /* depth of sections that must not be unwound */
  int has_committed;     /* the run has created a version, so it must not be reported as failed */
  int may_stop_reads;    /* the run steps a statement, for which the host has a deadline */
  /* The code of a page read that has failed, or 0. It is kept here because SQLite continues after
  ** some failures, as in integrity_check. */
  int read_failure;
  uint32_t unpolled_work; /* what ql_work_is_overdue has counted since it last polled */
} ql_current_run;

/* Iterations of loops until the next call of env.watchdog. */
extern int32_t ql_fuel;

/* Whether the statement has to stop before it reads a page. Reads check this because loops over
** B-trees consume no fuel, and count(*) is a single instruction. */
int ql_read_is_overdue(void);

/* The work of our own SQL functions between two polls. A unit of it takes a few nanoseconds, so the
** host is polled about as often as SQLite polls it, and can count both in the same way. */
#define QL_WORK_PER_POLL 8192u

int ql_poll_after_work(void);

/* Counts work of our own SQL functions, whose loops consume no fuel. Returns whether the function
** has to end with SQLITE_INTERRUPT. */
static inline int ql_work_is_overdue(uint32_t work) {
  return (ql_current_run.unpolled_work += work) >= QL_WORK_PER_POLL && ql_poll_after_work();
}

/* Consumes fuel for work on `bytes` of memory outside SQLite's own loops, such as in memcpy. */
static inline void ql_consume_fuel(size_t bytes) {
  if (ql_fuel > 0) ql_fuel -= (int32_t)(bytes / 32);
}

/* Marks the rest of the block as a run of the connection that owns these allocations. */
#define QL_RUN(allocations) \
  __attribute__((cleanup(ql_end_run), unused)) ql_allocations *outer_owner = ql_begin_run(allocations)

/* Marks the rest of the block as changing state that outlives a connection, so that the watchdog
** does not stop it. A trap in it ends the whole instance. */
#define QL_CRITICAL_SECTION() __attribute__((cleanup(ql_end_critical), unused)) int outer_depth = ql_current_run.critical++

static inline ql_allocations *ql_begin_run(ql_allocations *owner) {
  ql_allocations *outer = ql_current_run.owner;
  ql_current_run.owner = owner;
  if (ql_current_run.critical) return outer;
  ql_current_run.has_committed = ql_current_run.may_stop_reads = ql_current_run.read_failure = 0;
  ql_current_run.unpolled_work = 0;
  return outer;
}

static inline void ql_end_run(ql_allocations **outer) { ql_current_run.owner = *outer; }

static inline void ql_end_critical(int *depth) { ql_current_run.critical = *depth; }

#endif
