package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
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
	s := &Sink{layout: &model.Layout{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	const tables = 3 * maxRefreshedTables
	for n := range 2 * tables {
		var stored *Stored
		if n%tables < tables-1 { // only the last table changes
			stored = &Stored{Unfit: "changed"}
		}
		s.warn(fmt.Sprintf("t%03d", n%tables), stored, planning.Finding{Code: notice.TableMismatch, Text: "refuses"})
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
	if left := s.notices.Count(notice.TableMismatch); left != tables-1 {
		t.Errorf("%d notices are left, want %d", left, tables-1)
	}
}

// oldLedger answers every query with the same notes, or with an error.
type oldLedger struct {
	Querier
	notes []string
	err   error
}

func (l oldLedger) Query(context.Context, string, ...any) (rows [][]string, _ error) {
	for _, note := range l.notes {
		rows = append(rows, []string{note})
	}
	return rows, l.err
}

type plainDialect struct{ Dialect }

func (plainDialect) Qualify(table string) string { return table }

func importingSink() *Sink {
	l := &model.Layout{HasFields: true, Dialect: plainDialect{}, Logger: slog.New(slog.DiscardHandler)}
	return &Sink{layout: l, ledger: &ledger{store: store{l}}}
}

func TestTheImportKeepsTheLatestNoteOfAFieldAndSkipsUnknownNotes(t *testing.T) {
	s := importingSink()
	notes := []string{`"t" "_id" 0 true`, `"t" "_id" 1 false`, `"t" "_id" 1 true`, `warning later 00 "t" "" ""`, `warning resets`, `{}`}
	if err := s.importNotices(t.Context(), oldLedger{notes: notes}); err != nil {
		t.Fatal(err)
	}
	if got := s.notices.Lasting(); len(got) != 1 || basisOf(got[0]) != (basis{Rivals: 1, Unaddable: true}) {
		t.Errorf("imported %+v", got)
	}
}

func TestUnreadableNotesDoNotFailTheOpening(t *testing.T) {
	if err := importingSink().importNotices(t.Context(), oldLedger{err: errors.New("permission denied")}); err != nil {
		t.Error(err)
	}
}
