package iceberg

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"forebay/internal/base/preflight"
	"forebay/internal/readback"
	"forebay/sinks"
	"forebay/sinks/internal/deletion"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
)

// ForgetsBatches implements [sinks.Forgetter].
func (s *TableSet) ForgetsBatches() {}

// Mode is the same as [Sink.Mode].
func (s *TableSet) Mode() readback.Mode { return s.model.Mode() }

// Deleter is the same as [Sink.Deleter].
func (s *TableSet) Deleter() sinks.RowDeleter { return s.model.Deleter() }

// Keeps is the same as [Sink.Keeps].
func (s *TableSet) Keeps() string { return s.model.Keeps() }

// FindRepeats implements a part of [sinks.RepeatFinder]. It assumes that some table has rows,
// because a ledger that was recreated does not list all tables.
func (s *TableSet) FindRepeats(ctx context.Context, _ sinks.Redelivery) (sinks.Repeats, error) {
	switch _, err := s.ledger.loadOwned(ctx); {
	case err != nil:
		return "", err
	case s.settings.Upserts():
		return sinks.RepeatsReplace, nil
	}
	return sinks.RepeatsPossible, nil
}

// Removal implements a part of [sinks.RepeatFinder].
func (s *TableSet) Removal(ctx context.Context, again sinks.Redelivery) (r sinks.Removal) {
	switch {
	case len(again.Spans) == 0:
		return r
	case s.settings.Upserts():
		return sinks.Removal{Note: strings.TrimSpace(deletion.ReplacedByKey + " " + s.Keeps())}
	}
	r.Unchecked = true
	_, known, err := s.knownMembers(ctx)
	if err != nil {
		r.Note = "The sink's tables could not be listed, so there are no statements: " + err.Error() + "."
		return r
	}
	names := slices.Sorted(maps.Keys(known))
	removals := make([]sinks.Removal, len(names))
	// The task never returns an error.
	_ = eachTable(names, func(i int, name state.MemberName) error {
		removals[i] = s.removalFrom(ctx, name, onlyTopics(again, known[name]))
		return nil
	})
	notes := []string{"The statements are written for Spark SQL. Resuming the sink does not check the rows of its tables, so it requires --accept-repeats."}
	for i, one := range removals {
		r.Statements = append(r.Statements, one.Statements...)
		if one.Note != "" {
			notes = append(notes, "Table "+s.settings.tableName(names[i])+": "+one.Note)
		}
	}
	r.Note = strings.Join(notes, " ")
	return r
}

func (s *TableSet) removalFrom(ctx context.Context, name state.MemberName, again sinks.Redelivery) sinks.Removal {
	if len(again.Spans) == 0 {
		return sinks.Removal{}
	}
	t := s.openTable(name)
	v, err := t.load(ctx)
	if errors.Is(err, catalog.ErrNoTable) {
		return sinks.Removal{}
	}
	return t.deletionIn(v, s.model.mapping).Removal(again)
}

func onlyTopics(again sinks.Redelivery, topics []string) sinks.Redelivery {
	again.Topics = topics
	again.Spans = slices.DeleteFunc(slices.Clone(again.Spans), func(s sinks.Span) bool {
		return !slices.Contains(topics, s.Topic)
	})
	return again
}

// knownMembers returns the ledger, and the topics of each table that it lists.
func (s *TableSet) knownMembers(ctx context.Context) (*state.View, map[state.MemberName][]string, error) {
	v, err := s.ledger.loadOwned(ctx)
	if err != nil {
		return nil, nil, err
	}
	known, err := v.MemberTopics()
	return v, known, s.ledger.wrap(err)
}

var _ preflight.Checker = (*TableSet)(nil)

// Preflight implements [preflight.Checker].
func (s *TableSet) Preflight(ctx context.Context, _ preflight.Request, report preflight.Report) {
	about := report.About("ledger %s", s.ledger.name)
	v, err := s.ledger.load(ctx)
	if err != nil && !errors.Is(err, catalog.ErrNoTable) {
		about.Fail(err)
		return
	}
	report.About("catalog").OKf("accepted the credentials")
	if err != nil {
		about.Uncheckedf("does not exist yet; permission to create it and access to its storage cannot be checked without writing")
	} else {
		about.OKf("exists")
		s.ledger.checkStorage(ctx, v, report)
	}
	report.About("tables %s", s.settings.Table).Uncheckedf("each table is checked when a record names it")
}
