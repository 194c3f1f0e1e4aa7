/* The part of settings.c that SQLite calls. connection.h declares the rest. */
#ifndef QL_SETTINGS_H
#define QL_SETTINGS_H

struct sqlite3;

/* Whether a statement must fail instead of changing rows through a foreign key action
** (patches/10-refuse-foreign-key-actions.patch). */
int ql_refuses_actions(struct sqlite3 *db);

#endif
