package sqlsink

import (
	"context"
	"slices"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// maxRefreshedTables bounds the tables that one call of [Sink.RefreshNotices] reads.
const maxRefreshedTables = 64

// NoticeSet returns the sink's warnings, which the gateway saves in its log.
func (s *Sink) NoticeSet() *notice.Set { return s.board.Set() }

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string { return notice.Texts(s.board.Set().List()) }

// RefreshNotices ends the notices that a change of their table has fixed. It only reads. If many
// tables have notices, each call continues with the next ones.
func (s *Sink) RefreshNotices(ctx context.Context, tx Definer) error {
	if server, ok := tx.(Tx); ok {
		if err := s.changer.RefreshRewrites(ctx, server); err != nil {
			return err
		}
		if lg := s.ledger; lg != nil {
			s.hazards.Refresh(ctx, server, lg)
		}
	}
	groups := slices.Collect(slices.Chunk(s.board.Tables(), maxRefreshedTables))
	if len(groups) == 0 {
		return nil
	}
	return s.refreshTables(ctx, tx, groups[s.refreshes.Add(1)%uint64(len(groups))])
}

func (s *Sink) refreshTables(ctx context.Context, tx Definer, tables []string) error {
	blocked := s.board.Set().Lasting(notice.AlterBlocked)
	for _, name := range tables {
		stored, err := tx.Describe(ctx, name)
		if sqlmodel.IsTransient(ctx, err) {
			return err
		}
		if err != nil {
			continue
		}
		s.board.EndFixed(name, stored)
		if err := s.warnOfShadowed(ctx, tx, name, stored); sqlmodel.IsTransient(ctx, err) {
			return err
		}
		if server, isLive := tx.(LiveAlterer); isLive && stored != nil && stored.Unfit == "" {
			if err := s.changer.EndUnblocked(ctx, server, planning.EvidenceOf(s.layout, name, stored), blocked); err != nil {
				return err
			}
		}
	}
	return nil
}

// UnstoredFields implements [sinks.UnstoredCounter].
func (s *Sink) UnstoredFields() int { return s.board.Set().Count(notice.UnstoredField) }

// importNotices reads the warnings that versions 0.5 and 0.6 saved in the lane's notes. It returns
// only errors that would also fail a delivery.
func (s *Sink) importNotices(ctx context.Context, tx Querier) error {
	if !s.layout.HasFields && len(s.layout.Target.Preserve) == 0 {
		return nil
	}
	texts, err := s.ledger.Notes().OldWarnings(ctx, tx)
	if sqlmodel.IsTransient(ctx, err) {
		return err
	}
	if err != nil {
		s.layout.Logger.Warn("failed to read the warnings that an earlier version saved in forebay_ledger", "table", s.layout.Target.Table, "reason", err)
		return nil
	}
	s.board.Import(texts)
	return nil
}
