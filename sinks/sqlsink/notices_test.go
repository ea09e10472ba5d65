package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/alter"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/noticeboard"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// changedTables is a database in which every table exists and has no columns.
type changedTables struct {
	Definer
	reads int
}

func (c *changedTables) Describe(context.Context, string) (*Stored, error) {
	c.reads++
	return &Stored{Unfit: "changed"}, nil
}

func TestRefreshesReachAllTablesInBoundedSteps(t *testing.T) {
	var log strings.Builder
	l := &sqlmodel.Layout{Logger: slog.New(slog.NewTextHandler(&log, nil))}
	s := &Sink{layout: l, board: noticeboard.New(l)}
	s.changer = alter.New(l, s.board, nil)
	const tables = 3 * maxRefreshedTables
	for n := range 2 * tables {
		var stored *Stored
		if n%tables < tables-1 { // only the last table changes
			stored = &Stored{Unfit: "changed"}
		}
		s.board.Warn(fmt.Sprintf("t%03d", n%tables), stored, planning.Finding{Code: notice.TableMismatch, Text: "refuses"})
	}
	if logged := strings.Count(log.String(), "\n"); logged != tables {
		t.Errorf("%d tables give %d lines in the log", tables, logged)
	}
	db := new(changedTables)
	for range 3 {
		db.reads = 0
		if err := s.RefreshNotices(t.Context(), db); err != nil || db.reads > maxRefreshedTables {
			t.Fatalf("a refresh read %d tables: %v", db.reads, err)
		}
	}
	if left := s.board.Set().Count(notice.TableMismatch); left != tables-1 {
		t.Errorf("%d notices are left, want %d", left, tables-1)
	}
}

// oldLedger answers every query with an error.
type oldLedger struct {
	Querier
	err error
}

func (l oldLedger) Query(context.Context, string, ...any) ([][]string, error) { return nil, l.err }

type plainDialect struct{ Dialect }

func (plainDialect) Qualify(table string) string { return table }

func importingSink() *Sink {
	l := &sqlmodel.Layout{HasFields: true, Dialect: plainDialect{}, Logger: slog.New(slog.DiscardHandler)}
	return &Sink{layout: l, board: noticeboard.New(l), ledger: ledger.NewClaim(ledger.NewStore(l), sinks.Identity{}, nil, nil).Lane}
}

func TestUnreadableNotesDoNotFailTheOpening(t *testing.T) {
	if err := importingSink().importNotices(t.Context(), oldLedger{err: errors.New("permission denied")}); err != nil {
		t.Error(err)
	}
}
