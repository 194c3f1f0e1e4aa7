// Rebuilds the table author, which has children. Usage: tools TOOL URL
package main

import (
	"context"
	"database/sql"
	"log"
	"os"
	"strings"
	"testing/fstest"

	"github.com/golang-migrate/migrate/v4"
	"github.com/golang-migrate/migrate/v4/database"
	"github.com/golang-migrate/migrate/v4/database/rqlite"
	"github.com/golang-migrate/migrate/v4/database/sqlite3"
	"github.com/golang-migrate/migrate/v4/source/iofs"
	"github.com/pressly/goose/v3"
	_ "github.com/tursodatabase/libsql-client-go/libsql"
	"gorm.io/driver/sqlite"
	"gorm.io/gorm"
)

const rebuild = `create table next (id integer primary key, name text not null);
insert into next select id, name from author;
drop table author;
alter table next rename to author;
`

type Author struct {
	ID   int
	Name string `gorm:"not null"`
}

func (Author) TableName() string { return "author" }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func open(url string) *sql.DB {
	if strings.HasPrefix(url, "file:") {
		return must(sql.Open("sqlite3", url))
	}
	return must(sql.Open("libsql", url))
}

func main() {
	tool, url := os.Args[1], os.Args[2]
	switch tool {
	case "golang-migrate":
		var driver database.Driver
		if strings.HasPrefix(url, "rqlite:") {
			driver = must((&rqlite.Rqlite{}).Open(url))
		} else {
			driver = must(sqlite3.WithInstance(open(url), &sqlite3.Config{}))
		}
		files := must(iofs.New(fstest.MapFS{"1_rebuild.up.sql": {Data: []byte(rebuild)}}, "."))
		check(must(migrate.NewWithInstance("iofs", files, "main", driver)).Up())
	case "goose":
		files := fstest.MapFS{"1_rebuild.sql": {Data: []byte("-- +goose Up\n" + rebuild)}}
		must(must(goose.NewProvider(goose.DialectSQLite3, open(url), files)).Up(context.Background()))
	case "gorm":
		db := must(gorm.Open(sqlite.New(sqlite.Config{Conn: open(url)})))
		check(db.Migrator().AlterColumn(&Author{}, "Name"))
	default:
		log.Fatal("unknown tool ", tool)
	}
}
