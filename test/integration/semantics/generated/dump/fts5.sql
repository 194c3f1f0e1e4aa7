/* WARNING: Script requires that SQLITE_DBCONFIG_DEFENSIVE be disabled */
PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
PRAGMA writable_schema=ON;
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','note','note',0,'CREATE VIRTUAL TABLE note using fts5(body)');
CREATE TABLE IF NOT EXISTS 'note_data'(id INTEGER PRIMARY KEY, block BLOB);
INSERT INTO note_data VALUES(1,x'0102');
INSERT INTO note_data VALUES(10,x'000000000101010001010101');
INSERT INTO note_data VALUES(137438953473,x'0000001707306170706c65730102030103726564010202040b');
CREATE TABLE IF NOT EXISTS 'note_idx'(segid, term, pgno, PRIMARY KEY(segid, term)) WITHOUT ROWID;
INSERT INTO note_idx VALUES(1,x'',2);
CREATE TABLE IF NOT EXISTS 'note_content'(id INTEGER PRIMARY KEY, c0);
INSERT INTO note_content VALUES(1,'red apples');
CREATE TABLE IF NOT EXISTS 'note_docsize'(id INTEGER PRIMARY KEY, sz BLOB);
INSERT INTO note_docsize VALUES(1,x'02');
CREATE TABLE IF NOT EXISTS 'note_config'(k PRIMARY KEY, v) WITHOUT ROWID;
INSERT INTO note_config VALUES('version',4);
PRAGMA writable_schema=OFF;
COMMIT;
