package clickhouse

import (
	"context"
	"regexp"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/deletion"
	"forebay/sinks/internal/mapped"
)

// keepsRows matches the engines in which each row stays that of one record.
var keepsRows = regexp.MustCompile(`^(Replicated|Shared)?MergeTree$`)

// FindRepeats implements a part of [sinks.RepeatFinder]. It does not look, because a view keeps what
// it has made of rows that are deleted.
func (*sink) FindRepeats(context.Context, sinks.Redelivery) (sinks.Repeats, error) {
	return sinks.RepeatsPossible, nil
}

// Removal implements a part of [sinks.RepeatFinder].
func (k *sink) Removal(ctx context.Context, again sinks.Redelivery) sinks.Removal {
	const byHand = "Delete the rows of the listed records yourself, or they are there twice."
	defer k.server.client.Close()
	name, where := k.server.table()
	columns, err := k.server.describe(ctx)
	var engines []resultRow
	if err == nil {
		engines, err = k.server.ask(ctx, "SELECT engine AS name FROM (SELECT engine FROM system.tables WHERE "+where+")")
	}
	if err != nil || len(engines) != 1 || !keepsRows.MatchString(engines[0].Name) {
		return sinks.Removal{Note: "The table could not be read, or is no plain MergeTree. " + byHand, Unchecked: true}
	}
	origin := deletion.OriginOf(mapped.Describe(k.mapper), func(name string) deletion.Column { return findColumn(columns, name) })
	again.Whole = false // the table has no owner, so others may fill it too
	r := deletion.Table{Identifier: name, Origin: origin, Instead: byHand}.Removal(again)
	r.Unchecked = true
	if len(r.Statements) > 0 {
		r.Note = strings.TrimSpace(r.Note + " Materialized views keep what they have made of those rows.")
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
