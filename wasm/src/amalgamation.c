/* SQLite's translation unit. patch-sqlite.sh creates sqlite3-patched.c from the amalgamation and
** the files in patches/. */

/* The functions of ours that the patches call. */
#include "sql/column-types.h"
#include "sql/deleted-values.h"
#include "sql/footprint.h"
#include "sql/generated-keys.h"
#include "sql/grants.h"
#include "sql/planning.h"
#include "sql/row-journal.h"
#include "sql/schema-steps.h"
#include "sql/settings.h"
#include "sql/shadow-tables.h"
#include "sql/written-tables.h"

#include "sqlite3-patched.c"

/* The functions of ours that use SQLite's private structures and static functions. */
#include "sql/grants-internals.h"
#include "sql/deleted-values-internals.h"
#include "sql/row-journal-internals.h"
#include "sql/footprint-internals.h"
#include "sql/schema-steps-internals.h"
#include "sql/sqlite-internals.h"

/* Each of these uses the ones before it. */
#include "sql/typing/nodes.h"
#include "sql/typing/coercions.h"
#include "sql/typing/comparisons.h"
#include "sql/typing/operations.h"
#include "sql/typing/walk.h"
#include "sql/typing/unique-indexes.h"
#include "sql/column-types-internals.h"
