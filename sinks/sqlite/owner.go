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
func (s *Sink) Claim(ctx context.Context) (found sinks.Claim, err error) {
	path, target := s.cfg.Path, s.cfg.Table
	err = s.stubborn.Do(ctx, func() (err error) {
		found, err = s.readClaim(path)
		return err
	})
	if err != nil {
		return sinks.Claim{}, fmt.Errorf("reading whose table %q of %s is: %w", target, path, explain(err))
	}
	return found, nil
}

func (s *Sink) readClaim(path string) (sinks.Claim, error) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return sinks.Claim{}, fmt.Errorf("%w: %w", sinks.ErrAbsent, err)
	}
	u := url.URL{Scheme: "file", Path: path, RawQuery: "mode=ro"}
	if wal, err := os.Stat(path + "-wal"); errors.Is(err, fs.ErrNotExist) || err == nil && wal.Size() == 0 {
		u.RawQuery += "&immutable=1" // otherwise SQLite makes or changes its side files
	}
	db, err := openDB(u.String())
	if err != nil {
		return sinks.Claim{}, err
	}
	ses := &session{db: db}
	defer ses.close()
	if ses.conn, err = db.Conn(uncancelled()); err != nil {
		return sinks.Claim{}, err
	}
	claim, err := s.shared.Owner(uncancelled(), ses, "generation")
	if errors.Is(err, sinks.ErrAbsent) { // version 0.2 has no such column
		return s.shared.Owner(uncancelled(), ses, "0")
	}
	return claim, err
}
