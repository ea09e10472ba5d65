package iceberg

import (
	"context"
	"errors"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/warehouse"
)

var _ preflight.Checker = (*Sink)(nil)

// Preflight implements [preflight.Checker].
func (s *Sink) Preflight(ctx context.Context, r preflight.Request, report preflight.Report) {
	about := report.About("table %s", s.table.name)
	v, err := s.table.load(ctx)
	switch missing := errors.Is(err, catalog.ErrNoTable); {
	case missing && s.settings.Create:
		report.About("catalog").OKf("accepted the credentials")
		about.Uncheckedf("does not exist yet; permission to create it and access to its storage cannot be checked without writing")
		return
	case missing:
		about.Failf("does not exist, and create = false; correct the table setting, create the table, or set create = true")
		return
	case err != nil:
		about.Fail(err)
		return
	}
	report.About("catalog").OKf("accepted the credentials")
	wrongMode := s.checkAppends(v)
	switch _, err := s.rows.Plan(ctx, v.Shape(), nil); {
	case wrongMode != nil:
		about.Fail(wrongMode)
	case r.NoColumns:
		about.Uncheckedf("exists, but its columns cannot be checked without the schema from the schema registry")
	case err != nil:
		about.Failf("is not compatible with the sink: %v", err)
	default:
		about.OKf("exists and is compatible with the sink")
	}
	if s.settings.Upserts() && v.Properties[state.KeyProperty] == "" {
		about.Uncheckedf("whether the table has one row per key is checked only when the sink starts")
	}
	s.table.checkStorage(ctx, v, report)
	about.Uncheckedf("permission to add files and commit cannot be checked without writing")
}

// checkStorage checks access to the storage by reading one of the table's files, if it has any.
func (t *table) checkStorage(ctx context.Context, v *state.View, report preflight.Report) {
	if dir, local := warehouse.LocalPath(v.Location); local {
		preflight.Directory(dir, report)
		return
	}
	about := report.About("storage %s", v.Location)
	main := v.Main()
	if main == nil {
		about.Uncheckedf("access cannot be checked because the table has no files yet")
		return
	}
	if _, err := t.files.Get(ctx, main.ManifestList); err != nil {
		about.Fail(err)
		return
	}
	about.OKf("accepted the credentials and is readable")
}
