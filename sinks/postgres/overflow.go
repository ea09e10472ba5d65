package postgres

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink"
)

// nameOverflow adds the column to the server's report of a numeric overflow, which never names one.
// It may only query the server for a single row, and in a transaction that has survived the error.
// In the other cases it names the columns that the server computes.
func (c *conn) nameOverflow(ctx context.Context, s *shape, rows []*sqlsink.Row, survived bool, reported error) error {
	if survived && len(rows) == 1 {
		column, err := c.findOverflow(ctx, s, rows[0])
		if err != nil {
			return err
		}
		if column != "" {
			return bykey.Overflow([]string{column}, reported)
		}
	}
	var candidates []string
	for i := range s.t.Columns {
		if column := &s.t.Columns[i]; column.Update != "" || column.Digits > 0 {
			candidates = append(candidates, column.Name)
		}
	}
	for _, column := range s.t.Stored.Columns {
		if column.Computed && (column.Class == sqlsink.Int || column.Class == sqlsink.Float || column.Class == sqlsink.Decimal) {
			candidates = append(candidates, column.Name)
		}
	}
	return bykey.Overflow(candidates, reported)
}

// findOverflow repeats the conversions and the totals of a row one column at a time, without
// writing anything. It returns "" if none of them overflows.
func (c *conn) findOverflow(ctx context.Context, s *shape, row *sqlsink.Row) (string, error) {
	t := s.t
	var steps strings.Builder
	evaluate := func(column *sqlsink.Column, query string) {
		steps.WriteString("forebay_column := " + literal(column.Name) + "; PERFORM " + query + ";\n")
	}
	for i := range t.Columns {
		if column := &t.Columns[i]; column.Class == sqlsink.Decimal || needsCast(column) {
			evaluate(column, valueSQL(column, &row.Values[i]))
		}
	}
	m := merge{shape: s, table: c.Qualify(t.Name)}
	excluded := sqlsink.List(t.Columns, func(i int, column *sqlsink.Column) string {
		return valueSQL(column, &row.Values[i]) + " AS " + quote(column.Name)
	})
	for i := range t.Columns {
		if column := &t.Columns[i]; column.Update != "" {
			evaluate(column, "CAST("+m.updated(column, "forebay_row")+" AS "+column.SQL+") FROM (SELECT * FROM "+m.table+
				" WHERE "+c.KeySQL(t, row)+") AS forebay_row, (SELECT "+excluded+") AS excluded")
		}
	}
	err := c.pg.Exec(ctx, "SAVEPOINT forebay; DO "+literal(`#variable_conflict use_column
DECLARE forebay_column text;
BEGIN
`+steps.String()+`EXCEPTION WHEN numeric_value_out_of_range THEN `+raise(stateOutOfRange, "forebay_column")+`
END`)).Close()
	var column string
	if e, fromServer := errors.AsType[*pgconn.PgError](err); fromServer && e.Code == stateOutOfRange {
		column = e.ColumnName
	}
	_, err = c.run(ctx, "ROLLBACK TO forebay; RELEASE forebay")
	return column, err
}
