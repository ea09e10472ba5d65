package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"

	"forebay/sinks"
)

// Claim reads the owner of the table. The database may be open elsewhere.
func (s *Sink) Claim(ctx context.Context) (sinks.Claim, error) {
	path, target := s.cfg.Path, s.cfg.Table
	var found sinks.Claim
	err := s.readOnly(ctx, func(ses *session) (err error) {
		found, err = s.shared.Owner(uncancelled(), ses, "generation")
		if errors.Is(err, sinks.ErrAbsent) { // version 0.2 has no such column
			found, err = s.shared.Owner(uncancelled(), ses, "0")
		}
		return err
	})
	if err != nil {
		return sinks.Claim{}, fmt.Errorf("reading the owner of table %q in %s: %w", target, path, explain(err))
	}
	return found, nil
}

// Owners implements [sinks.Sharer].
func (s *Sink) Owners(ctx context.Context) ([]string, error) {
	var names []string
	err := s.readOnly(ctx, func(ses *session) (err error) {
		names, err = s.shared.OwnersIn(uncancelled(), ses)
		return err
	})
	if err != nil {
		return nil, explain(err)
	}
	return names, nil
}

// readOnly runs op on a connection of its own, which changes no file. op may outlast the call.
func (s *Sink) readOnly(ctx context.Context, op func(*session) error) error {
	return s.stubborn.Do(ctx, func() error { return withReader(s.cfg.Path, op) })
}

func withReader(path string, op func(*session) error) error {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %w", sinks.ErrAbsent, err)
	}
	u := url.URL{Scheme: "file", Path: path, RawQuery: "mode=ro"}
	if wal, err := os.Stat(path + "-wal"); errors.Is(err, fs.ErrNotExist) || (err == nil && wal.Size() == 0) {
		u.RawQuery += "&immutable=1" // otherwise SQLite makes or changes its side files
	}
	db, err := openDB(u.String())
	if err != nil {
		return err
	}
	ses := &session{db: db}
	defer ses.close()
	if ses.conn, err = db.Conn(uncancelled()); err != nil {
		return err
	}
	return op(ses)
}
