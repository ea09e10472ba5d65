package clickhouse

import (
	"context"
	"fmt"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/deletion"
	"forebay/sinks/internal/mapped"
)

// FindRepeats implements a part of [sinks.RepeatFinder]. It does not query the table, because a
// view keeps the data that it has derived from rows even after those rows are deleted.
func (*sink) FindRepeats(context.Context, sinks.Redelivery) (sinks.Repeats, error) {
	return sinks.RepeatsPossible, nil
}

// Removal implements a part of [sinks.RepeatFinder].
func (k *sink) Removal(ctx context.Context, again sinks.Redelivery) sinks.Removal {
	const byHand = "Delete the rows of the listed records manually, or they will be duplicated."
	defer k.server.client.Close()
	schemas := schemaReader{server: k.server}
	s, err := schemas.read(ctx)
	if err == nil {
		err = s.hidden
	}
	switch {
	case err != nil:
		return sinks.Removal{Note: fmt.Sprintf("The table could not be read: %v. %s", err, byHand), Unchecked: true}
	case s.isReplacing():
		return sinks.Removal{Note: "In queries with FINAL, a redelivered row replaces the stored row with the same sorting key, " +
			"unless the stored row has a higher version. Materialized views receive the row twice.", Unchecked: true}
	case s.definition.family() != "MergeTree":
		return sinks.Removal{Note: fmt.Sprintf("The table's engine is %s, not a plain MergeTree. %s", s.definition.Engine, byHand), Unchecked: true}
	}
	origin := deletion.OriginOf(mapped.Describe(k.mapper), func(name string) deletion.Column { return findColumn(s.columns, name) })
	again.Whole = false // the table has no owner, so others may fill it too
	r := deletion.Table{Identifier: k.server.table().String(), Origin: origin, Instead: byHand}.Removal(again)
	r.Unchecked = true
	if len(r.Statements) > 0 {
		r.Note = strings.TrimSpace(r.Note + " Materialized views keep the data that they derived from those rows.")
	}
	return r
}

func findColumn(columns []resultRow, name string) deletion.Column {
	for _, c := range columns {
		if c.Name == name {
			return deletion.Column{Identifier: quote(name, "`"), IsText: strings.Contains(c.Type, "String")}
		}
	}
	return deletion.Column{}
}
