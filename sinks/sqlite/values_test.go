package sqlite

import (
	"testing"

	"forebay/internal/test/typetable"
	"forebay/sinks/sqlsink/sqltest"
)

func TestTypeTable(t *testing.T) {
	for _, b := range typetable.For("sqlite") {
		path, columns := dbPath(t), "o INTEGER"
		for name, declared := range b.Own {
			columns += ", " + name + " " + declared
		}
		run(t, path, "CREATE TABLE "+b.Name+" ("+columns+")")
		db, err := openDB("file:" + path)
		sqltest.Must(t, err)
		conn, err := db.Conn(t.Context())
		sqltest.Must(t, err)
		b.CheckSQL(t, newSink(t, Config{Path: path, Table: b.Name, Mode: Insert, AddColumns: true, Mapper: b.Mapper(t)}), conn, "+%s")
		sqltest.Must(t, conn.Close())
		sqltest.Must(t, db.Close())
	}
}
