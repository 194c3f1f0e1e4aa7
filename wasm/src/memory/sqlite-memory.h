/* SQLite's allocator. It lists the allocations of each connection, so that they can be freed
** without SQLite's help after the watchdog has stopped it (watchdog.h). What SQLite allocates
** outside a QL_RUN, such as a value that the host binds by itself, is in no list. */
#ifndef QL_SQLITE_MEMORY_H
#define QL_SQLITE_MEMORY_H

/* The head of a circular list of allocations. The same pair of links precedes each allocation. */
typedef struct ql_allocations {
  struct ql_allocations *prev, *next;
} ql_allocations;

void ql_allocations_init(ql_allocations *list);
/* Moves all allocations to the empty list `to`. `from` must not be used afterwards. */
void ql_allocations_move(ql_allocations *from, ql_allocations *to);
/* Removes the head from its list. The allocations stay valid until SQLite frees them. */
void ql_allocations_detach(ql_allocations *list);
void ql_allocations_free(ql_allocations *list);

/* Adds memory that the VFS has allocated for a connection to ql_connection_memory, or subtracts it
** if `bytes` is negative. */
void ql_connection_memory_add(int bytes);

#endif
