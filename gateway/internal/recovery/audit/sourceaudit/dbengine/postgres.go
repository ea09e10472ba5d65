package dbengine

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/readback"
)

// postgres needs version 13 or later.
type postgres struct {
	// usesMD5 is true if the servers' own hash functions disagree.
	usesMD5 bool
}

// postgresSettings fix the text of all values. They last for one transaction, because of poolers.
// Without row_security, a policy causes an error instead of hiding rows.
const postgresSettings = `SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO, YMD'; SET LOCAL IntervalStyle = 'postgres'; ` +
	`SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = 'hex'; SET LOCAL row_security = off`

func (*postgres) setUp(context.Context, readback.Session) error { return nil }

func (*postgres) withSettings(sql string) string {
	return fmt.Sprintf("%s; SET LOCAL jit = off; SET LOCAL max_parallel_workers_per_gather = 0; SET LOCAL statement_timeout = %d; %s",
		postgresSettings, statementLimit.Milliseconds(), sql)
}

// chooseHash prefers the function of hash indexes, which is much faster than MD5 but depends on the
// server's byte order and encoding.
func (p *postgres) chooseHash(ctx context.Context, source, copied *DB) error {
	probe := "SELECT current_setting('server_encoding'), " + p.RowHash([]string{"'a text of more than twelve bytes'"})
	ofSource, err := source.Query(ctx, probe)
	if err != nil {
		return err
	}
	ofCopy, err := copied.Query(ctx, probe)
	p.usesMD5 = err == nil && !slices.Equal(ofSource[0], ofCopy[0])
	return err
}

func (p *postgres) RowHash(values []string) string {
	row := "ROW(" + strings.Join(values, ", ") + ")::text"
	if p.usesMD5 {
		return "('x' || left(md5(convert_to(" + row + ", 'UTF8')), 16))::bit(64)::bigint"
	}
	return "hashtextextended(" + row + ` COLLATE "C", 0)`
}

func (*postgres) Quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func (*postgres) Literal(text string) string {
	quoted := "'" + strings.ReplaceAll(text, "'", "''") + "'"
	var escaped strings.Builder
	for _, r := range quoted {
		switch {
		case r == '\\':
			escaped.WriteString(`\\`)
		case strconv.IsPrint(r):
			escaped.WriteRune(r)
		default: // a terminal would not show it
			fmt.Fprintf(&escaped, `\U%08X`, r)
		}
	}
	if escaped.Len() == len(quoted) {
		return quoted
	}
	return "E" + escaped.String()
}

func (*postgres) Beyond(columns []string, operator string, literals []string) string {
	return "(" + strings.Join(columns, ", ") + ") " + operator + " (" + strings.Join(literals, ", ") + ")"
}

func (*postgres) NewUUID() string { return "gen_random_uuid()" }

func (*postgres) Isolate(table *Table, statements []string) ([]string, bool) {
	begin := append([]string{"BEGIN"}, strings.Split(postgresSettings, "; ")...)
	if table.hasTriggers { // this needs a privilege
		begin = append(begin, "SET LOCAL session_replication_role = replica")
	}
	return slices.Concat(begin, statements, []string{"COMMIT"}), true
}

func (*postgres) List(ctx context.Context, db *DB) (database string, tables []Entry, err error) {
	current, err := db.Query(ctx, "SELECT current_database()")
	if err != nil {
		return "", nil, err
	}
	rows, err := db.Query(ctx, `SELECT n.nspname, c.relname, rn.nspname, r.relname, c.relkind = 'p'
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
	LEFT JOIN pg_class r ON c.relispartition AND r.oid = pg_partition_root(c.oid) LEFT JOIN pg_namespace rn ON rn.oid = r.relnamespace
WHERE c.relkind IN ('r', 'p') AND c.relpersistence <> 't' AND n.nspname NOT IN ('pg_catalog', 'information_schema')
	AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e') ORDER BY 1, 2`)
	for _, row := range rows {
		tables = append(tables, Entry{Name: Name{row[0], row[1]}, Root: Name{row[2], row[3]}, IsPartitioned: row[4] == "t"})
	}
	return current[0][0], tables, err
}

// postgresColumns follows domains and arrays down to the base type. The database's default collation
// is described by its locale, whose columns have changed between versions.
const postgresColumns = `SELECT a.attname, format_type(a.atttypid, a.atttypmod), a.attnotnull, b.typname, b.typnamespace::regnamespace,
	b.is_array, b.typtype = 'e', CASE WHEN k.collprovider <> 'd' THEN k.collname::text WHEN k.collprovider = 'd' THEN
	(SELECT concat_ws(' ', d.encoding, d.datcollate, j->>'daticulocale', j->>'datlocale') FROM pg_database d, to_jsonb(d) j
		WHERE d.datname = current_database()) END, a.attgenerated <> ''
FROM pg_attribute a LEFT JOIN pg_collation k ON k.oid = a.attcollation, LATERAL (
	WITH RECURSIVE t (id, is_array, depth) AS (SELECT a.atttypid, false, 0 UNION ALL
		SELECT CASE p.typtype WHEN 'd' THEN p.typbasetype ELSE p.typelem END, t.is_array OR p.typtype <> 'd', t.depth + 1
		FROM t JOIN pg_type p ON p.oid = t.id WHERE p.typtype = 'd' OR (p.typcategory = 'A' AND p.typelem <> 0))
	SELECT p.typname, p.typnamespace, p.typtype, t.is_array FROM t JOIN pg_type p ON p.oid = t.id ORDER BY t.depth DESC LIMIT 1) b
WHERE a.attrelid = @ AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum`

// postgresTable returns one row for each column of the primary key, or one row if there is none.
const postgresTable = `SELECT c.relkind = 'r', row_security_active(c.oid), (SELECT bool_or(relhastriggers OR relhasrules) FROM pg_class
	WHERE oid = c.oid OR oid IN (SELECT relid FROM pg_partition_tree(c.oid))), a.attname,
	concat_ws(' ', pg_postmaster_start_time(), current_database(), c.oid)
FROM pg_class c LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisprimary
	LEFT JOIN generate_series(0, i.indnkeyatts - 1) k ON true LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = i.indkey[k]
WHERE c.oid = @ ORDER BY k`

func (p *postgres) Describe(ctx context.Context, db *DB, sqlName string) (*Table, error) {
	oid := p.Literal(sqlName) + "::regclass"
	rows, err := db.Query(ctx, fill(postgresTable, oid))
	if err != nil {
		return nil, err
	}
	t := &Table{From: sqlName}
	for _, row := range rows {
		if row[0] == "t" { // a table that inherits from this one has events of its own
			t.From = "ONLY " + sqlName
		}
		t.HidesRows, t.hasTriggers, t.Identity = row[1] == "t", row[2] == "t", row[4]
		if row[3] != "" {
			t.PrimaryKey = append(t.PrimaryKey, row[3])
		}
	}
	rows, err = db.Query(ctx, fill(postgresColumns, oid))
	for _, row := range rows {
		t.Columns = append(t.Columns, Column{
			Name: row[0], Declared: row[1], NotNull: row[2] == "t", base: row[3], baseSchema: row[4],
			isArray: row[5] == "t", isEnum: row[6] == "t", collation: row[7], IsUnpublished: row[8] == "t",
		})
	}
	return t, err
}

func (*postgres) Mark(ctx context.Context, db *DB) (Mark, error) {
	rows, err := db.Query(ctx, "SELECT ceil(extract(epoch FROM clock_timestamp()) * 1000)::bigint, pg_current_wal_flush_lsn()")
	if err != nil {
		return Mark{}, err
	}
	now, err := strconv.ParseInt(rows[0][0], 10, 64)
	return Mark{Time: now, lsn: rows[0][1]}, err
}

// Stream relies on the position that the client has acknowledged. The server's own sent_lsn also
// advances for a client that has frozen.
func (p *postgres) Stream(ctx context.Context, db *DB, q *StreamQuery) (Stream, error) {
	rows, err := db.Query(ctx, `SELECT s.slot_name, s.active, r.state, greatest(r.write_lsn, s.confirmed_flush_lsn) >= `+p.Literal(q.Mark.lsn)+`
FROM pg_replication_slots s LEFT JOIN pg_stat_replication r ON r.pid = s.active_pid
WHERE s.slot_type = 'logical' AND s.database = current_database() AND `+p.Literal(q.Slot)+` IN ('', s.slot_name::text) ORDER BY 1`)
	if err != nil {
		return Stream{}, err
	}
	stream := Stream{IsAttached: slices.ContainsFunc(rows, func(row []string) bool { return row[1] == "t" })}
	behind := slices.IndexFunc(rows, func(row []string) bool { return row[1] != "t" || row[3] != "t" })
	switch {
	case !stream.IsAttached:
		stream.Obstacle = "no replication slot of the source is active, so Debezium is down, is taking its snapshot, or reads another server"
	case behind < 0:
		return stream, nil
	case rows[behind][1] == "t" && rows[behind][2] == "":
		stream.Obstacle = fmt.Sprintf("the position of replication slot %s is visible only with the role pg_monitor", rows[behind][0])
	case len(rows) > 1:
		stream.Obstacle = fmt.Sprintf("replication slot %s is behind (if it is not Debezium's, name Debezium's with --slot)", rows[behind][0])
	default:
		stream.Obstacle = fmt.Sprintf("Debezium has not read the source's log up to %s", q.Mark.lsn)
	}
	return stream, nil
}
