package postgres

import "forebay/sinks/sqlsink"

// attributesSQL selects the attributes of column a, whose type is t. The column attcompression exists
// only from PostgreSQL 14 on.
const attributesSQL = `(SELECT format('%s.%I', collnamespace::regnamespace, collname) FROM pg_collation
		WHERE oid = a.attcollation AND oid <> t.typcollation),
	CASE WHEN a.attstorage <> t.typstorage THEN CASE a.attstorage WHEN 'p' THEN 'PLAIN' WHEN 'e' THEN 'EXTERNAL' WHEN 'm' THEN 'MAIN' ELSE 'EXTENDED' END END,
	CASE ` + compressionSQL + ` WHEN 'p' THEN 'pglz' WHEN 'l' THEN 'lz4' END`

// compressionSQL is a.attcompression. Before version 14 there is no such column, and the name then
// refers to the outer subquery.
const compressionSQL = `(SELECT (SELECT attcompression FROM (SELECT a.*) own) FROM (SELECT NULL::"char" AS attcompression) missing)`

// attributes are the properties of a column that a new type resets. Each is "" if it has its default.
// The server keeps all others, such as the comment, the default and NOT NULL.
type attributes struct{ collation, storage, compression string }

// AlterTypeSQL implements [sqlsink.Alterer].
func (d *dialect) AlterTypeSQL(t *sqlsink.Table, c *sqlsink.StoredColumn, typ string) string {
	return "ALTER TABLE " + d.Qualify(t.Name) + " " + retypeClause(t, c, typ)
}

func retypeClause(t *sqlsink.Table, c *sqlsink.StoredColumn, typ string) string {
	column, to, kept := "ALTER COLUMN "+quote(c.Name), typeOf(typ), detailOf(t).columns[c.Name].attributes
	sql := column + " TYPE " + typ
	if kept.collation != "" && (to.Class == sqlsink.Text || (to.Element != nil && to.Element.Class == sqlsink.Text)) {
		sql += " COLLATE " + kept.collation
	}
	if to.Class != c.Class && to.Class != sqlsink.Text {
		return sql + " USING " + quote(c.Name) + "::" + typ
	}
	if kept.storage != "" {
		sql += ", " + column + " SET STORAGE " + kept.storage
	}
	if kept.compression != "" {
		sql += ", " + column + " SET COMPRESSION " + kept.compression
	}
	return sql
}
