package sqlite

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"forebay/internal/base/preflight"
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
