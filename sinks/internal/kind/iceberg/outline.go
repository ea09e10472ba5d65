package iceberg

import (
	"context"
	"errors"
	"maps"
	"slices"
	"uuid"

	"github.com/apache/iceberg-go"

	"forebay/internal/base/preflight"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
)

// outlines serves [preflight.Outlines].
func (s *Sink) outlines(ctx context.Context, _ []string) ([]preflight.Outline, error) {
	defer s.table.close()
	v, err := s.table.load(ctx)
	switch {
	case errors.Is(err, catalog.ErrNoTable):
		return nil, nil
	case err != nil:
		return nil, err
	case v.Shape() == nil:
		return nil, nil
	}
	table := preflight.Outline{Name: s.table.name}
	var identifiers []string
	for _, f := range v.Schema().Fields() {
		accepts := func(text string) bool { return acceptsText(f.Type, text) }
		table.Columns = append(table.Columns, preflight.ColumnOutline{Name: f.Name, Field: f.Name, Type: f.Type.String(), Accepts: accepts})
		if slices.Contains(v.Schema().IdentifierFieldIDs, f.ID) {
			identifiers = append(identifiers, f.Name)
		}
	}
	if !s.settings.Upserts() {
		return []preflight.Outline{table}, nil
	}
	if table.Key = s.settings.Key; len(table.Key) == 0 {
		table.Key = identifiers
	}
	table.RefusesHiddenKey, table.Emptying = true, "run `DELETE FROM "+s.table.name+"` in Spark"
	manifests, err := s.table.files.Manifests(ctx, v)
	for _, m := range manifests {
		table.HasRows = table.HasRows || (m.ManifestContent() == iceberg.ManifestContentData && tablefile.CountLive(m) > 0)
	}
	return []preflight.Outline{table}, s.table.wrap(err)
}

// outlines serves [preflight.Outlines], for the tables that the ledger lists.
func (s *TableSet) outlines(ctx context.Context, _ []string) ([]preflight.Outline, error) {
	_, known, err := s.knownMembers(ctx)
	if errors.Is(err, catalog.ErrNoTable) || errors.Is(err, sinks.ErrAbsent) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	names := slices.Sorted(maps.Keys(known))
	tables := make([][]preflight.Outline, len(names))
	err = eachTable(names, func(i int, name state.MemberName) error {
		sink, err := s.sinkOf(name, s.ownEnv())
		if err == nil {
			tables[i], err = sink.outlines(ctx, nil)
		}
		return err
	})
	return slices.Concat(tables...), err
}

func acceptsText(t iceberg.Type, text string) bool {
	converts := func(class typed.Class) bool {
		return typed.Convert(&typed.Type{Class: class, Places: 6}, new(typed.Rules), new(typed.OfText(text))) == nil
	}
	switch t := t.(type) {
	case iceberg.StringType, iceberg.BinaryType:
		return true
	case iceberg.FixedType:
		return len(text) == t.Len()
	case iceberg.UUIDType:
		_, err := uuid.Parse(text)
		return err == nil
	case iceberg.BooleanType:
		return converts(typed.Bool)
	case iceberg.Int32Type, iceberg.Int64Type, iceberg.Float32Type, iceberg.Float64Type, iceberg.DecimalType:
		return typed.IsNumeral([]byte(text))
	case iceberg.DateType:
		return converts(typed.Date)
	case iceberg.TimeType:
		return converts(typed.Clock)
	case iceberg.NestedType:
		return false
	}
	return converts(typed.Time) || converts(typed.Local)
}
