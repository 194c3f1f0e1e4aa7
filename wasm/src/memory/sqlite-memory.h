/* SQLite's allocator. It lists the allocations of each connection, so that they can be freed without SQLite (watchdog.h).
** What SQLite allocates outside a run, such as a value that the host binds by itself, is in no list. */
#ifndef QL_SQLITE_MEMORY_H
#define QL_SQLITE_MEMORY_H

/* A circular list. The same links precede each allocation. */
typedef struct ql_allocations {
  struct ql_allocations *prev, *next;
} ql_allocations;

void ql_allocations_init(ql_allocations *list);
/* Moves all allocations to the empty list `to`. `from` must not be used afterwards. */
void ql_allocations_move(ql_allocations *from, ql_allocations *to);
/* Gives up the list. Its allocations stay valid until SQLite frees them. */
void ql_allocations_detach(ql_allocations *list);
void ql_allocations_free(ql_allocations *list);

#endif
