/* Ends a run of SQLite at any point, without losing the page stores.
**
** SQLite polls for interrupts only between instructions of its virtual machine, but one instruction or one compilation can take
** hours. So its loops consume fuel (meter-loops.awk), and env.watchdog is called whenever the fuel is used up. The host may throw
** there, which unwinds the stack like a trap. The connection is then in an undefined state, and ql_abandon frees it without SQLite.
** That is safe because connections share nothing that SQLite changes: each has its own schema and page cache. */
#ifndef QL_WATCHDOG_H
#define QL_WATCHDOG_H

#include <stddef.h>
#include <stdint.h>

#include "base/instance.h"
#include "memory/sqlite-memory.h"

/* Volatile, because it is read after a trap, which the compiler does not expect. */
extern QL_PER_INSTANCE volatile struct ql_run_state {
  ql_allocations *owner; /* of the connection that runs; 0 between runs */
  int critical;          /* depth of sections that must not be unwound */
  int has_committed;     /* the run has created a version, so it must not be reported as failed */
  int may_stop_reads;    /* it steps a statement, for which the host has a deadline */
  int read_failure;      /* the code of a read that has failed. SQLite goes on after some, as in integrity_check */
} ql_current_run;

/* Iterations of loops until the next call of env.watchdog. */
extern int32_t ql_fuel;

/* Whether the statement has to stop before it reads a page. Loops over B-trees consume no fuel, and count(*) is one instruction. */
int ql_read_is_overdue(void);

/* Accounts for work on memory outside SQLite's loops. */
static inline void ql_consume_fuel(size_t bytes) {
  if (ql_fuel > 0) ql_fuel -= (int32_t)(bytes / 32);
}

/* The rest of the block is a run of the connection that owns these allocations. */
#define QL_RUN(allocations) \
  __attribute__((cleanup(ql_end_run), unused)) ql_allocations *outer_owner = ql_begin_run(allocations)

/* The rest of the block changes state that outlives a connection. A trap in it ends the whole instance. */
#define QL_CRITICAL_SECTION() __attribute__((cleanup(ql_end_critical), unused)) int outer_depth = ql_current_run.critical++

static inline ql_allocations *ql_begin_run(ql_allocations *owner) {
  ql_allocations *outer = ql_current_run.owner;
  ql_current_run.owner = owner;
  if (!ql_current_run.critical) ql_current_run.has_committed = ql_current_run.may_stop_reads = ql_current_run.read_failure = 0;
  return outer;
}

static inline void ql_end_run(ql_allocations **outer) { ql_current_run.owner = *outer; }

static inline void ql_end_critical(int *depth) { ql_current_run.critical = *depth; }

#endif
