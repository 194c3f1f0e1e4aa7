# Adds this to the head of each loop in the assembly of SQLite (see src/sql/watchdog.h):
#
#   if (--ql_fuel < 0) ql_out_of_fuel();
#
# Loops of the storage layers are left out. They are the hottest ones, and the size of the database bounds their work.

BEGIN {
  storage = "^(sqlite3)?([Bb]tree|[Pp]ager|[Pp]cache|[Ww]al[A-Z]|balance|clearCell|clearDatabasePage|freePage|getPage|getAndInitPage|(Get|put)Varint|[Vv]dbeRecordCompare)"
}

{ print }

/^[A-Za-z_][A-Za-z0-9_.]*:/ { is_metered = $1 !~ storage }

$1 == "loop" && is_metered {
  print "i32.const 0\n i32.const 0\n i32.load ql_fuel\n i32.const 1\n i32.sub\n i32.store ql_fuel"
  print "i32.const 0\n i32.load ql_fuel\n i32.const 0\n i32.lt_s\n if\n call ql_out_of_fuel\n end_if"
}

NR == 1 { print ".functype ql_out_of_fuel () -> ()" }
