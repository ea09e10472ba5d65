package ledger

import (
	"context"
	"maps"
	"slices"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// targetSources has a sourceNote for each table that receives change events.
const targetSources = "forebay_sources"

// sourceNote names the source table that a lane of a share has most recently begun to copy into a
// table.
type sourceNote struct {
	Table  string `json:"table"`
	Source string `json:"source"`
}

func (n LaneNotes) putSource(ctx context.Context, tx sqlmodel.Querier, note sourceNote) error {
	key := rowKey{target: targetSources, logID: n.lane.ownShare().scope(), seq: seqOfName(note.Table)}
	return n.replace(ctx, tx, key, noteText(note))
}

// ExchangeSources records the source of each table, and commits the open transaction. It returns
// the previous source of each table for which that was a different one.
func (lg *Lane) ExchangeSources(ctx context.Context, tx sqlmodel.Tx, known Progress, sources map[string]string) (others map[string]string, _ error) {
	if _, err := lg.checkLane(ctx, tx, known, locked); err != nil {
		return nil, err
	}
	if server, ok := tx.(sqlmodel.ServerTx); ok {
		if err := server.Lock(ctx, "sources "+lg.key, false); err != nil {
			return nil, err
		}
	}
	notes := lg.Notes()
	stored, err := readNotesAbout[sourceNote](ctx, tx, notes.Notes, targetSources, lg.ownShare().scope(), "")
	if err != nil {
		return nil, err
	}
	previous := map[string]string{}
	for _, note := range stored {
		previous[note.content.Table] = note.content.Source
	}
	others = map[string]string{}
	for _, table := range slices.Sorted(maps.Keys(sources)) {
		if previous[table] == sources[table] {
			continue
		}
		if previous[table] != "" {
			others[table] = previous[table]
		}
		if err := notes.putSource(ctx, tx, sourceNote{Table: table, Source: sources[table]}); err != nil {
			return nil, err
		}
	}
	return others, CommitFlushed(ctx, tx)
}
