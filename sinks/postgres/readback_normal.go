package postgres

import (
	"context"
	"slices"
	"strings"

	"forebay/sinks/sqlsink"
)

var _ sqlsink.Normalizer = (*conn)(nil)

// Normalize implements [sqlsink.Normalizer]. One rejected value fails the whole query, so the values
// are then divided until it is alone.
func (c *conn) Normalize(ctx context.Context, column *sqlsink.StoredColumn, texts []string) ([]sqlsink.Value, error) {
	forms, err := c.respell(ctx, column.FullType, texts)
	switch {
	case err == nil:
		values := make([]sqlsink.Value, len(forms))
		for i, form := range forms {
			values[i] = sqlsink.Value{Class: sqlsink.Text, Bytes: []byte(form)}
		}
		return values, nil
	case !rejectsInput(err):
		return nil, err
	case len(texts) == 1:
		return []sqlsink.Value{{}}, nil
	}
	first, err := c.Normalize(ctx, column, texts[:len(texts)/2])
	if err != nil {
		return nil, err
	}
	second, err := c.Normalize(ctx, column, texts[len(texts)/2:])
	return slices.Concat(first, second), err
}

// rejectsInput reports whether an error comes from a type's input function. Those of extensions also
// report syntax errors and internal errors.
func rejectsInput(err error) bool {
	state := stateOf(err)
	return strings.HasPrefix(state, "22") || strings.HasPrefix(state, "23") || state == "42601" || state == "54000" || state == "XX000"
}

// respell parses texts as a delivery does, and prints them as [conn.Stream] does.
func (c *conn) respell(ctx context.Context, typ string, texts []string) (_ []string, err error) {
	if strings.Contains(typ, "tz") || strings.Contains(typ, "with time zone") {
		// A delivery reads a time without an offset in the session's zone.
		if texts, err = c.cast(ctx, "SET LOCAL DateStyle = 'ISO'", typ, texts); err != nil {
			return nil, err
		}
	}
	return c.cast(ctx, outputSettings, typ, texts)
}

// cast sends the settings and the query together, which makes them one transaction.
func (c *conn) cast(ctx context.Context, settings, typ string, values []string) ([]string, error) {
	literals := make([]string, len(values))
	for i, text := range values {
		literals[i] = literal(text)
	}
	results, err := c.pg.Exec(ctx, settings+"; SELECT CAST(v AS "+typ+") FROM unnest(ARRAY["+strings.Join(literals, ", ")+"]::text[]) WITH ORDINALITY u(v, n) ORDER BY n").ReadAll()
	if err != nil {
		return nil, classify(ctx, err, true)
	}
	return slices.Concat(texts(results[len(results)-1])...), nil
}
