package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/sourcetable"
)

// maxReviewTime bounds one review of lasting notices, because Open delays ingestion.
const maxReviewTime = 5 * time.Second

// NoticeSet implements [notice.Reporter]. All members share the set.
func (s *TableSet) NoticeSet() *notice.Set { return &s.notices }

func (s *TableSet) standingNotices() []notice.Notice {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Concat(s.losses, s.ledger.standingNotices())
	for _, m := range s.members {
		all = append(all, m.standingNotices()...)
	}
	return all
}

// standingNotices returns the member's notices. If the table refuses all records, it returns only
// the reason for that.
func (m *member) standingNotices() []notice.Notice {
	if mismatch := m.mismatch.list(); mismatch != nil {
		return mismatch
	}
	return m.Sink.standingNotices()
}

func (s *TableSet) warnOfMerge(name state.MemberName, one, other string) {
	table := s.catalogName(name).String()
	text, next := sourcetable.Warning(one, other)
	s.notices.Raise(notice.Lasting{Notice: notice.Notice{
		Code: notice.TablesMerged, Subject: notice.Subject{Table: table}, Message: "table " + table + " " + text, Next: next + sourcetable.IfRenamed,
	}})
}

// reviewNotices ends the lasting notices about tables that the ledger does not list. It then checks
// the notices of up to limit other tables against the catalog, in rotation. A table that cannot be
// loaded keeps its notices.
func (s *TableSet) reviewNotices(ctx context.Context, ledger *state.View, limit int) {
	if len(s.notices.Lasting()) == 0 {
		return
	}
	listed, err := ledger.MemberTopics()
	if err != nil {
		// Watch and Deliver report a damaged ledger.
		return
	}
	byTable := map[string]state.MemberName{}
	for name := range listed {
		byTable[s.catalogName(name).String()] = name
	}
	s.notices.End(func(n notice.Lasting) bool {
		isConfirmed := n.Code == notice.TablesMerged && s.settings.MergeTables
		return byTable[n.Subject.Table] == "" || isConfirmed
	})
	var names []state.MemberName
	for _, n := range s.notices.Lasting() {
		names = append(names, byTable[n.Subject.Table])
	}
	slices.Sort(names)
	due := nextInRotation(slices.Compact(names), s.reviewed, limit)
	if len(due) == 0 {
		return
	}
	s.reviewed = due[len(due)-1]
	ctx, cancel := context.WithTimeout(ctx, maxReviewTime)
	defer cancel()
	visited := make([]*Sink, len(due))
	for i, name := range due {
		if visited[i], _, err = s.visit(name); err != nil {
			// This cannot happen, because the model was created from the same settings.
			return
		}
	}
	// The task never returns an error.
	_ = eachTable(visited, func(_ int, one *Sink) error {
		defer one.table.files.Close()
		switch v, err := one.table.load(ctx); {
		case err == nil:
			one.rows.ReviewNotices(v.Shape())
		case errors.Is(err, catalog.ErrNoTable):
			one.rows.ReviewNotices(nil)
		}
		return nil
	})
}

// noteLosses keeps one notice for each table that has a loss in any lane.
func (s *TableSet) noteLosses(ledger *state.View) {
	var losses []notice.Notice
	lostTables := ledger.LostTables()
	var topics map[state.MemberName][]string
	if len(lostTables) > 0 {
		topics, _ = ledger.MemberTopics() // without them, the advice is to redeliver all topics
	}
	for _, lost := range lostTables {
		var only string
		if of := topics[lost.Name]; len(of) > 0 && len(topics) > 1 {
			only = " To leave the other tables unchanged, add --topic " + strings.Join(of, ",") + "."
		}
		var batches []string
		for _, id := range lost.From {
			batches = append(batches, record.ShortBatch(id))
		}
		table := s.catalogName(lost.Name).String()
		losses = append(losses, notice.Notice{
			Code: notice.TableLost, Subject: notice.Subject{Table: table},
			Message: fmt.Sprintf("table %s was %s, so it may be missing rows from batch %s onward",
				table, lost.Cause, strings.Join(batches, ",")),
			Next: fmt.Sprintf("To restore them, rewind the sink at least that far, or backfill it with --from oldest.%s "+
				"To accept the loss, unset these properties of table %s: %s", only, s.ledger.name, strings.Join(lost.Properties, ", ")),
		})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.losses = losses
}
