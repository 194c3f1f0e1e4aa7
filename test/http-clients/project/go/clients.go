// Checks the two clients for Go. It is a program, because `go test` would compile them a second time.
package main

import (
	"database/sql"
	"fmt"
	"log"
	"math"
	"net/url"
	"os"
	"reflect"
	"strings"

	"github.com/rqlite/gorqlite"
	"github.com/tursodatabase/libsql-client-go/libsql"
)

var gateway, database, token = os.Getenv("GATEWAY"), os.Getenv("DATABASE"), os.Getenv("QUORUMLITE_TOKEN")

func main() {
	checkLibsql()
	checkWebSocket()
	checkGorqlite()
}

func checkLibsql() {
	db := sql.OpenDB(must(libsql.NewConnector(gateway+"/d/"+database, libsql.WithAuthToken(token))))
	must(db.Exec("create table v (id integer primary key, value); create table t (n unique)"))
	for i, value := range []any{nil, int64(math.MinInt64), int64(math.MaxInt64), -0.5, "ü\"😀", []byte{0}, []byte{0, 255}} {
		id := must(must(db.Exec("insert into v (value) values (?)", value)).LastInsertId())
		equal("libsql: rowid", id, int64(i+1))
		var found any
		must(0, db.QueryRow("select value from v where id = :id", sql.Named("id", id)).Scan(&found))
		equal("libsql: value", found, value)
	}
	count := func() (n int) {
		must(0, db.QueryRow("select count(*) from t").Scan(&n))
		return
	}
	_, err := db.Exec("begin; insert into t values (1); insert into t values (1); commit")
	fails("libsql: batch", err, "UNIQUE constraint failed: t.n")
	equal("libsql: failed batch", count(), 0)
	for expected, end := range []func(*sql.Tx) error{(*sql.Tx).Rollback, (*sql.Tx).Commit} {
		tx := must(db.Begin())
		must(tx.Exec("insert into t values (1)"))
		equal("libsql: isolation", count(), 0)
		must(0, end(tx))
		equal("libsql: transaction", count(), expected)
	}
	_, err = db.Query("select * from nothing_here")
	fails("libsql: error", err, "no such table")
}

func checkWebSocket() {
	address := strings.Replace(gateway, "http", "ws", 1) + "/d/" + database
	db := sql.OpenDB(must(libsql.NewConnector(address, libsql.WithAuthToken(token))))
	tx := must(db.Begin())
	must(tx.Exec("insert into t values (?)", 2))
	must(0, tx.Commit())
	var sum int
	must(0, db.QueryRow("select sum(n) from t").Scan(&sum))
	equal("libsql: WebSocket", sum, 3)
}

func checkGorqlite() {
	address := must(url.Parse(gateway))
	address.User = url.UserPassword(database, token)
	db := must(gorqlite.Open(address.String()))
	must(db.WriteOne("create table r (n integer unique, big integer, r real, t text, empty text, b blob)"))
	insert := gorqlite.ParameterizedStatement{
		Query:     "insert into r values (?, ?, ?, ?, ?, ?)",
		Arguments: []any{1, int64(math.MaxInt64), -0.5, "ü\"😀", nil, []int{0, 255}},
	}
	equal("gorqlite: rowid", must(db.WriteOneParameterized(insert)).LastInsertID, int64(1))
	_, err := db.Write([]string{"insert into r (n) values (2)", "insert into r (n) values (1)"})
	fails("gorqlite: transaction", err, "UNIQUE constraint failed: r.n")
	rows := must(db.QueryOne("select n, cast(big as text), r, t, empty, hex(b) from r"))
	equal("gorqlite: rows", rows.NumRows(), int64(1))
	var n int64
	var r float64
	var big, text, blob string
	var empty gorqlite.NullString
	rows.Next()
	must(0, rows.Scan(&n, &big, &r, &text, &empty, &blob))
	equal("gorqlite: values", []any{n, big, r, text, empty.Valid, blob}, []any{int64(1), "9223372036854775807", -0.5, "ü\"😀", false, "00FF"})
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func equal(what string, actual, expected any) {
	if !reflect.DeepEqual(actual, expected) {
		log.Fatalf("%s: %#v instead of %#v", what, actual, expected)
	}
	fmt.Println("ok", what)
}

func fails(what string, err error, text string) {
	if err == nil || !strings.Contains(err.Error(), text) {
		log.Fatalf("%s: %v instead of an error with %q", what, err, text)
	}
	fmt.Println("ok", what)
}
