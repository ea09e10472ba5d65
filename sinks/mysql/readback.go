package mysql

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

var _ sqlsink.TableReader = (*conn)(nil)

// Comparison implements [sqlsink.TableReader].
func (c *conn) Comparison(column *sqlsink.StoredColumn) sqlsink.Comparison {
	how := sqlsink.CompareAs(column, quote(column.Name))
	switch base := column.Base; {
	case column.Class == sqlsink.Float && strings.Contains(column.SQL, ","):
		return how.Opaque()
	case base == "year":
		return how.Exact(reduceYear)
	case base == "enum", base == "set":
		return how.Exact(membersOf(column).reduce)
	case base == "time", base == "inet4", base == "inet6":
		how.ServerParses = true
	case base == "float": // by itself it is printed with six digits
		how.Select, how.Single = how.Select+" + 0e0", true
	case base == "bit":
		how.Select += " + 0"
		how.Reduce = reduceBits
	case isSpatial(&column.Type), base == "vector":
		return how.Exact(reduceToBytes)
	case base == "char":
		how.Padding = " "
	case base == "binary":
		how.Padding = "\x00"
	case base == "json": // the server's parser does not always find the nearest float
		how.RoughJSON, how.Caveat = true, "numbers other than 64-bit integers were compared to 7 digits"
	case base == "datetime", base == "timestamp":
		unit := column.TimeUnit(0)
		add := unit / 2
		if mariaDB := c.collation == "utf8mb4_nopad_bin"; mariaDB {
			add = 0 // MariaDB cuts a fraction off, and MySQL rounds it
		}
		how.Reduce = func(v *sqlsink.Value) error {
			if isZeroTimestamp(v) {
				*v = typed.OfText(zeroTimestamp)
			}
			v.FloorTime(add, unit)
			return nil
		}
	}
	return how
}

// Stream implements [sqlsink.TableReader]. After an error the connection must be closed.
func (c *conn) Stream(ctx context.Context, query string, each func([]sqlsink.Value) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows, err := c.raw.QueryContext(ctx, query, nil)
	if err != nil {
		return err
	}
	raw, values := make([]driver.Value, len(rows.Columns())), make([]sqlsink.Value, len(rows.Columns()))
	for err = rows.Next(raw); err == nil; err = rows.Next(raw) {
		for i, v := range raw {
			switch v := v.(type) {
			case nil:
				values[i] = sqlsink.Value{}
			case []byte:
				values[i] = sqlsink.Value{Class: sqlsink.Text, Bytes: v}
			case int64:
				values[i] = sqlsink.Value{Class: sqlsink.Int, Int: v}
			case float64:
				values[i] = sqlsink.Value{Class: sqlsink.Float, Float: v}
			default:
				values[i] = sqlsink.Value{Class: sqlsink.Text, Bytes: fmt.Append(nil, v)}
			}
		}
		if err := each(values); err != nil {
			return err // closing the rows would read them to their end
		}
	}
	if errors.Is(err, io.EOF) {
		return rows.Close()
	}
	return err
}
