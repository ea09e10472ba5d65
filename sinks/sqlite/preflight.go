package sqlite

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"forebay/internal/base/preflight"
	"forebay/sinks/sqlsink"
)

var _ preflight.Checker = (*Sink)(nil)

// Preflight checks the file and its tables, for `forebay validate --connect`. It only reads.
func (s *Sink) Preflight(ctx context.Context, r preflight.Request, report preflight.Report) {
	about, dir := report.About("database %s", s.cfg.Path), filepath.Dir(s.cfg.Path)
	if info, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) || (err == nil && !info.IsDir()) {
		about.Failf("directory %s does not exist: create it, or correct the path setting", dir)
		return
	}
	if err := preflight.CheckWritable(dir); err != nil { // SQLite keeps two more files there
		about.Fail(err)
		return
	}
	_, err := os.Stat(s.cfg.Path)
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && s.cfg.Create:
		about.OKf("does not exist yet; the sink can create it")
	case missing:
		about.Failf("does not exist and create = false: correct the path setting, or set create = true")
	default:
		if err := s.checkDatabase(ctx, r, about, report); err != nil {
			about.Fail(err)
		}
	}
}

func (s *Sink) checkDatabase(ctx context.Context, r preflight.Request, about preflight.Subject, report preflight.Report) error {
	if err := preflight.CheckWritable(s.cfg.Path); err != nil {
		return err
	}
	return explain(s.readOnly(ctx, func(ses *session) error {
		if _, err := ses.Query(uncancelled(), "SELECT 1 FROM sqlite_schema LIMIT 1"); err != nil {
			return err
		}
		about.OKf("is readable and writable")
		ses.cfg = &s.cfg
		s.shared.PreflightTables(ctx, ses, r, report)
		return nil
	}))
}

// Plan implements [preflight.Checker].
func (s *Sink) Plan(ctx context.Context, sample preflight.Sample, into *preflight.SinkPlan) error {
	tables, err := s.newTableReader()
	if err != nil {
		return err
	}
	defer tables.close()
	return s.shared.PlanBy(ctx, tables.access, sample, into)
}

// TableNames lists the tables and views.
func (r *tableReader) TableNames(ctx context.Context) (names []string, _ error) {
	if _, err := os.Stat(r.path); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	err := r.Stream(ctx, "SELECT name FROM sqlite_schema WHERE type IN ('table', 'view')", func(row []sqlsink.Value) error {
		names = append(names, string(row[0].Bytes))
		return nil
	})
	return names, err
}
