package clickhouse

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"forebay/internal/base/preflight"
	"forebay/internal/typed"
)

// outlines serves [preflight.Outlines].
func (k *sink) outlines(ctx context.Context, _ []string) ([]preflight.Outline, error) {
	defer k.server.client.Close()
	s, err := k.schemas.read(ctx)
	if err != nil {
		return nil, judge(err)
	}
	t, err := newTable(s, k.mapper, k.server.settings)
	if err != nil {
		return nil, err
	}
	stored, sorting := preflight.Outline{Name: k.server.settings.Table}, s.mergingKey()
	var keyTexts []string
	for _, c := range t.columns {
		field := cmp.Or(c.field, c.name)
		stored.Columns = append(stored.Columns, preflight.ColumnOutline{Name: c.name, Field: field, Type: c.sql, Accepts: func(text string) bool {
			_, err := t.writer.append(nil, c.kind, &c.rules, new(typed.OfText(text)))
			return err == nil
		}})
		if slices.Contains(sorting, c.name) {
			stored.Key, keyTexts = append(stored.Key, field), append(keyTexts, "toString("+quote(c.name, "`")+")")
		}
	}
	if len(keyTexts) == 0 {
		return []preflight.Outline{stored}, nil
	}
	// The inner query keeps the aliases apart from columns that have the same names.
	someKey := "SELECT toString([" + strings.Join(keyTexts, ", ") + "]) AS _forebay_key FROM " + k.server.table().String() + " LIMIT 1"
	rows, err := k.server.ask(ctx, "SELECT 'key' AS name, _forebay_key AS value FROM ("+someKey+")")
	if len(rows) > 0 {
		stored.HasRows, stored.SomeKey = true, rows[0].Value
	}
	stored.Emptying, stored.IsUnchecked = "run `TRUNCATE TABLE "+k.server.settings.Table+"`", true
	return []preflight.Outline{stored}, err
}

// mergingKey lists the columns by which the engine replaces, collapses or aggregates rows.
func (s *schema) mergingKey() []string {
	if d := s.definition; d != nil && d.isMergeTree() && d.family() != "MergeTree" {
		return s.sourceColumns(d.SortingKey)
	}
	return nil
}
