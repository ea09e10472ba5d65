package file

import (
	"context"
	"errors"
	"io/fs"

	"forebay/sinks"
)

// Inspect implements [sinks.Inspector]. It uses only the cursor and the names of the files. It
// does not read the lane's mark, because that would create the lock file.
func (s *Sink) Inspect(ctx context.Context, id sinks.Identity) error {
	look := s.detached(id)
	_, err := look.owner().load(ctx)
	if errors.Is(err, fs.ErrNotExist) {
		if id.Claimed {
			return nil // Open waits for the directory
		}
		foreign := look.dir.checkNoBatches(ctx)
		// The files may belong to a lane that has claimed the directory meanwhile.
		if _, err = look.owner().load(ctx); errors.Is(err, fs.ErrNotExist) {
			return foreign
		}
	}
	if err != nil {
		return err
	}
	if _, err = look.readCursors(ctx); err != nil {
		return err
	}
	if err := look.compareCursor(); err != nil {
		return err
	}
	if err := look.scan(ctx, func(string) {}); err != nil {
		return err
	}
	look.id.Held = 0 // missing batches do not keep a node from starting
	return look.compareWithLog()
}
