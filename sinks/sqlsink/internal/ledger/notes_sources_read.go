package ledger

import (
	"context"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// SourceOf returns the source that [Lane.ExchangeSources] has recorded for a table, or "".
func (lg *Lane) SourceOf(ctx context.Context, tx sqlmodel.Tx, table string) (string, error) {
	stored, err := readNotesAbout[sourceNote](ctx, tx, lg.Notes().Notes, targetSources, lg.ownShare().scope(), "")
	for _, note := range stored {
		if note.content.Table == table {
			return note.content.Source, err
		}
	}
	return "", err
}
