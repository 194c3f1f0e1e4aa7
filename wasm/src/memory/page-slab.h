/* Memory for pages of all stores: 4096 bytes each, 16-byte aligned. */
#ifndef QL_PAGE_SLAB_H
#define QL_PAGE_SLAB_H

#include <stdint.h>

/* Returns a page with undefined content, or 0. */
uint8_t *ql_page_alloc(void);
/* Adds an owner to a page. The page is free when all owners have freed it. A shared page must not
** be changed. */
void ql_page_share(uint8_t *page);
void ql_page_free(uint8_t *page);

/* The number of allocated pages (a shared page counts once), and the number of free pages in the
** slab. */
uint32_t ql_pages_used(void);
uint32_t ql_pages_free(void);

#endif
