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
	reader := s.detached(id)
	_, err := reader.owner().load(ctx)
	if errors.Is(err, fs.ErrNotExist) {
		if id.Claimed {
			return nil // Open waits for the directory
		}
		foreign := reader.dir.checkNoBatches(ctx)
		// The files may belong to a lane that has claimed the directory meanwhile.
		if _, err = reader.owner().load(ctx); errors.Is(err, fs.ErrNotExist) {
			return foreign
		}
	}
	if err != nil {
		return err
	}
	if _, err = reader.readCursors(ctx); err != nil {
		return err
	}
	if err := reader.compareCursor(); err != nil {
		return err
	}
	if err := reader.scan(ctx, func(string) {}); err != nil {
		return err
	}
	reader.id.Held = 0 // missing batches must not prevent a node from starting
	return reader.compareWithLog()
}
