package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"syscall"

	"forebay/sinks"
	"forebay/sinks/format"
)

// directory provides access to the files in the sink's directory. It resolves names to paths in
// either layout, and it does not depend on the state of any lane.
type directory struct {
	// root is the absolute path of the directory.
	root string
	fs   fsys
	// stubborn runs every file system call, because any call may hang.
	stubborn sinks.Stubborn
	// nested is true if the sink's own files are in a folder. See layout.go.
	nested bool
}

// sync makes the names in a directory durable.
func (d *directory) sync(ctx context.Context, dir string) error {
	if err := d.stubborn.Do(ctx, func() error { return d.fs.SyncDir(dir) }); err != nil {
		return fmt.Errorf("syncing %s: %w", dir, explain(err))
	}
	return nil
}

// undo cleans up after a failed call, even if the context has been canceled. It discards its own
// error, because the caller reports the original error, and a leftover file is harmless.
func (d *directory) undo(ctx context.Context, op func() error) {
	if d.stubborn.Hung() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	_ = d.stubborn.Do(ctx, op)
}

// readIfThere returns the content of a file, or nil if the file does not exist. The content of an
// empty file is not nil.
func (d *directory) readIfThere(path string) ([]byte, error) {
	content, err := d.fs.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if content == nil {
		content = []byte{}
	}
	return content, err
}

// dirChanged returns the error for a path that does not lead to the opened directory. err is the
// error from DirID, or nil. Any error other than a missing directory is passed on, because it does
// not prove that the directory has changed.
func (d *directory) dirChanged(err error) error {
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return d.errReplaced()
	}
	return explain(err)
}

// errReplaced returns the error that makes the caller reopen the sink. Open then decides whether
// the new directory can be used.
func (d *directory) errReplaced() error {
	return sinks.Reopen(fmt.Errorf("%s was replaced, restored from a backup or unmounted while the sink was open; the sink will reopen it", d.root))
}

// checkNoBatches refuses a directory that contains a batch or a cursor. It is called for a
// directory that has no owner.
func (d *directory) checkNoBatches(ctx context.Context) error {
	var found string
	err := d.stubborn.Do(ctx, func() error {
		return d.fs.List(d.root, func(name string) {
			if _, ok := format.BatchOf(name); ok || isCursor(name) {
				found = name
			}
		})
	})
	if err != nil {
		return fmt.Errorf("listing the directory: %w", err)
	}
	if found != "" {
		return sinks.Permanent(fmt.Errorf("%s contains %s, but no owner file (%s): %w: move the files out of the directory, or %s",
			d.root, found, identityName, sinks.ErrForeign, sinks.Elsewhere("directory")))
	}
	return nil
}

// lanes lists the lanes that have any file in the directory, and reports for each lane whether it
// has a lock file.
func (d *directory) lanes(ctx context.Context) (map[uint32]bool, error) {
	hasLockFile := map[uint32]bool{}
	add := func(lane uint32, lock bool) { hasLockFile[lane] = hasLockFile[lane] || lock }
	note := func(name string) {
		if id, ok := format.BatchOf(name); ok {
			add(id.Lane, false)
		}
		for _, prefix := range []string{lanePrefix, cursorPrefix, hiddenCursorPrefix} {
			if number, ok := strings.CutPrefix(name, prefix); ok {
				if lane, err := strconv.ParseUint(number, 10, 32); err == nil {
					add(uint32(lane), prefix == lanePrefix)
				}
			}
		}
	}
	return hasLockFile, d.stubborn.Do(ctx, func() error {
		if err := d.fs.List(d.root, note); err != nil || !d.nested {
			return err
		}
		return d.fs.List(d.ownDir(), func(name string) { note("." + name) })
	})
}

func removeIfThere(fsys files, path string) error {
	if err := fsys.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// explain adds advice to the errors that an operator can fix while the gateway is running.
func explain(err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf("the disk is full; the batch will be retried until space is available: %w", err)
	case errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("the disk quota is exceeded; the batch will be retried until space is available: %w", err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("the user that runs the gateway does not have write permission: %w", err)
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("the file system is read-only: %w", err)
	}
	return err
}
