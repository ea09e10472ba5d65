package cli

import (
	"fmt"
	"slices"
	"testing"
)

// typePair is a value in a source column, and two values for its copy: an equal one and another.
type typePair struct {
	sourceType, value, copyType, equal, other string
	isKey                                     bool
}

var postgresPairs = []typePair{
	{"smallint", "5", "bigint", "5", "6", true},
	{"numeric", "1.50", "numeric(10,4)", "1.5", "1.5001", true},
	{"money", "'1.50'", "numeric", "1.5", "15", false},
	{"real", "1.1", "float8", "1.1", "1.1000002", false},
	{"float8", "0.1::float8 + 0.2", "float8", "0.30000000000000004", "0.3", false},
	{"mood", "'ok'", "text", "'ok'", "'sad'", true},
	{"label", "''", "text", "''", "' '", true},
	{"text", "NULL", "text", "NULL", "''", false},
	{"char(4)", "'a'", "text", "'a   '", "'b   '", true},
	{"char(4)", "'a'", "char(4)", "'a'", "' a'", true},
	{"uuid", "repeat('a', 32)::uuid", "uuid", "repeat('a', 32)::uuid", "repeat('b', 32)::uuid", true},
	{"uuid", "repeat('a', 32)::uuid", "text", "repeat('a', 32)::uuid", "repeat('b', 32)::uuid", true},
	{"bytea", `'\x005c'`, "bytea", `'\x005c'`, `'\x5c'`, true},
	{"bit(4)", "B'0101'", "text", "'b0101'", "'b101'", false},
	{"bit(1)", "B'1'", "boolean", "true", "false", false},
	{"timestamptz", "'2026-03-01 10:00+02'", "timestamptz", "'2026-03-01 08:00Z'", "'2026-03-01 08:00:00.000001Z'", true},
	{"date", "'2026-03-01'", "date", "'2026-03-01'", "'2026-01-03'", true},
	{"timetz", "'10:00+02'", "text", "'08:00:00Z'", "'10:00:00Z'", false},
	{"interval", "'3 days'", "interval", "'72:00'", "'71:00'", false},
	{"inet", "'10.0.0.1'", "text", "'10.0.0.1'", "'10.0.0.1/8'", false},
	{"tstzrange", "'[2026-03-01 10:00+02,)'", "text", `'["2026-03-01 17:00:00+09",)'`, "'empty'", false},
	{"json", `'{"b": 1,"a":2}'`, "jsonb", `'{"a":2,"b":1}'`, `'{"a":2}'`, false},
	{"hstore", "'a=>1, b=>NULL'", "jsonb", `'{"a":"1","b":null}'`, `'{"a":"1"}'`, false},
	{"point", "'(1.5,2)'", "jsonb", `'{"x":1.5,"y":2.0,"wkb":"","srid":null}'`, `'{"x":2,"y":1.5}'`, false},
	{"numeric[]", "'{1.50,NULL}'", "numeric[]", "'{1.5,NULL}'", "'{NULL,1.5}'", false},
	{"mood[]", "'{ok}'", "text[]", "'{ok}'", "'{}'", false},
}

var mysqlPairs = []typePair{
	{"tinyint(1)", "7", "int", "7", "1", true},
	{"int(5) zerofill", "7", "bigint", "7", "70", true},
	{"bigint unsigned", "18446744073709551615", "decimal(20,0)", "18446744073709551615", "18446744073709551614", true},
	{"year", "2006", "int", "2006", "2007", true},
	{"decimal(5,2)", "100", "decimal(65,30)", "100", "10", true},
	{"float", "1.1", "double", "1.1", "1.1000002", false},
	{"double", "0.1e0 + 0.2e0", "double", "0.30000000000000004", "0.3", false},
	{"bit(1)", "1", "boolean", "1", "0", false},
	{"bit(4)", "5", "longtext", "'b0101'", "'b0100'", false},
	{"enum('z', 'a')", "'a'", "varchar(9)", "'a'", "'A'", true},
	{"set('x', 'y')", "'y,x'", "longtext", "'x,y'", "'x'", false},
	{"varchar(9) CHARACTER SET latin1", "'é'", "varchar(9)", "'é'", "'e'", true},
	{"text", "NULL", "longtext", "NULL", "'NULL'", false},
	{"binary(2)", "0x27", "varbinary(9)", "0x2700", "0x27", true},
	{"json", `'{"b": 1,"a":2}'`, "json", `'{"a":2,"b":1}'`, `'{"a":2}'`, false},
	{"timestamp", "'2026-03-01 10:00:00+02:00'", "datetime(6)", "'2026-03-01 08:00'", "'2026-03-01 08:00:00.000001'", true},
	{"date", "'2026-03-01'", "date", "'2026-03-01'", "'2026-01-03'", true},
	{"timestamp", "0", "datetime(6)", "'1970-01-01'", "NULL", false},
	{"date", "'2026-03-00'", "date", "'2026-03-00'", "NULL", false},
	{"time", "'-800:00:01'", "time(6)", "'-800:00:01'", "'800:00:01'", false},
	{
		"point", "POINT(0, 0)", "json", `'{"wkb":"AQEAAAAAAAAAAAAAAAAAAAAAAAAA","srid":null}'`,
		`'{"wkb":"AQEAAAAAAAAAAAAAAAAAAAAAAAAA","srid":4326}'`, false,
	},
}

func TestSourceAuditComparesPairsOfTypes(t *testing.T) {
	onBothEngines(t, func(t *testing.T, server *sourceServer) {
		h := newCopyHarness(t, server, "items")
		pairs, settings := mysqlPairs, "SET sql_mode = ''; "
		if h.kind == "postgres" {
			pairs, settings = postgresPairs, ""
			h.in(h.source, `CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN word AS varchar(9); CREATE DOMAIN label AS word;
				ALTER DATABASE shop SET timezone = 'Asia/Tokyo'; ALTER DATABASE shop SET extra_float_digits = 0; ALTER DATABASE shop SET datestyle = 'ISO, DMY';
				ALTER DATABASE shop SET intervalstyle = 'iso_8601'; ALTER DATABASE shop SET bytea_output = 'escape'`)
		} else {
			h.in(h.source, "SET GLOBAL time_zone = '+09:00'")
		}
		var changes, want []string
		for i, p := range pairs {
			table, key, found := fmt.Sprintf("t%02d", i), "id", []string{"changed 1"}
			if p.isKey {
				key, found = "id, v", []string{"absent 1", "deleted 1"}
			}
			create := settings + "CREATE TABLE %s (id int, v %s, PRIMARY KEY (%s)); INSERT INTO %[1]s VALUES (1, %[4]s)"
			h.in(h.source, fmt.Sprintf(create, table, p.sourceType, key, p.value))
			h.in(h.copied, fmt.Sprintf(create, table, p.copyType, key, p.equal))
			changes = append(changes, "UPDATE "+table+" SET v = "+p.other)
			for _, difference := range found {
				want = append(want, table+" "+difference)
			}
		}
		h.configureCopy("", "")
		h.start()
		h.attach()
		if check := h.expect(exitOK, ""); check.Equal != int64(len(pairs)) {
			t.Errorf("%d of %d rows are equal", check.Equal, len(pairs))
		}
		for _, change := range changes {
			h.in(h.copied, change)
		}
		h.in(h.source, "CREATE TABLE unfit (id int PRIMARY KEY, v date)")
		h.in(h.copied, "CREATE TABLE unfit (id int PRIMARY KEY, v int)")
		h.expect(exitFailure, "", slices.Concat(want, []string{"unfit: column v is date in the source and int"})...)
	})
}
