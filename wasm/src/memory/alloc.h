/* The statistics and the limit of the module's heap, in bytes. The native tests replace these
** functions. */
#ifndef QL_ALLOC_H
#define QL_ALLOC_H

double ql_heap_grown(void);
double ql_heap_used(void);
/* Free bytes in blocks of at least 1 MiB. */
double ql_heap_free_in_large_blocks(void);
double ql_heap_limit(void);
void ql_heap_set_limit(double bytes);

#endif
