package iceberg

import (
	"context"
	"errors"

	"forebay/internal/base/preflight"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/warehouse"
)

var _ preflight.Checker = (*Sink)(nil)

// Preflight implements [preflight.Checker].
func (s *Sink) Preflight(ctx context.Context, r preflight.Request, report preflight.Report) {
	about := report.About("table %s", s.table.name)
	v, err := s.table.load(ctx)
	switch missing := errors.Is(err, catalog.ErrNoTable); {
	case missing && s.settings.Create:
		report.About("catalog").OKf("takes the login")
		about.Uncheckedf("does not exist yet. Only a write shows whether the sink may make it, and reaches its storage")
		return
	case missing:
		about.Failf("does not exist, and create = false: correct the key table, make the table, or set create = true")
		return
	case err != nil:
		about.Fail(err)
		return
	}
	report.About("catalog").OKf("takes the login")
	wrongMode := s.checkAppends(v)
	switch _, err := s.rows.Plan(ctx, v.shape(), nil); {
	case wrongMode != nil:
		about.Fail(wrongMode)
	case r.NoColumns:
		about.Uncheckedf("exists, and cannot be compared without the columns from the schema registry")
	case err != nil:
		about.Failf("does not fit the sink: %v", err)
	default:
		about.OKf("exists, and fits the sink")
	}
	if s.settings.Upserts() && v.Properties[keyKey] == "" {
		about.Uncheckedf("only the sink's start shows whether it has one row for each key")
	}
	s.checkStorage(ctx, v, report)
	about.Uncheckedf("only a write shows whether the sink may add files and commit")
}

// checkStorage reads a file of the table, if it has any.
func (s *Sink) checkStorage(ctx context.Context, v *view, report preflight.Report) {
	if dir, local := warehouse.LocalPath(v.Location); local {
		preflight.Directory(dir, report)
		return
	}
	about, main := report.About("storage %s", v.Location), v.Main()
	if main == nil {
		about.Uncheckedf("the table has no file to read yet")
		return
	}
	if _, err := s.table.files.Get(ctx, main.ManifestList); err != nil {
		about.Fail(err)
		return
	}
	about.OKf("takes the login, and can be read")
}
