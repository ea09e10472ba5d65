package repair

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"forebay/internal/base/dirs"
	"forebay/internal/storage/logfile"
)

// Held is a stopped log whose lock this process holds. It is not safe for concurrent use.
type Held struct {
	files logfile.Files
	p     logfile.Paths
	lock  *os.File
}

// Hold takes the lock of the log in dir, and waits at most wait for it. It returns a wrapped
// logfile.ErrInUse while a node runs on the log, and fs.ErrNotExist if there is no such directory.
func Hold(dir string, wait time.Duration) (*Held, error) { return hold(logfile.OS{}, dir, wait) }

func hold(files logfile.Files, dir string, wait time.Duration) (*Held, error) {
	p := logfile.PathsOf(dir)
	if _, err := os.Stat(p.Dir); err != nil {
		return nil, err
	}
	lock, err := logfile.LockDir(p.Lock, wait)
	if err != nil {
		return nil, err
	}
	return &Held{files: files, p: p, lock: lock}, nil
}

// Close releases the lock.
func (h *Held) Close() error { return h.lock.Close() }

// Finish completes an interrupted swap. It returns the directory that keeps the old files,
// relative to the log's directory, or "" if no swap had begun.
func (h *Held) Finish() (string, error) {
	sw, err := logfile.ReadSwap(h.files, h.p)
	if err != nil || sw == nil {
		return "", err
	}
	return sw.Quarantine, h.carryOut(sw)
}

func (h *Held) abs(rel string) string { return filepath.Join(h.p.Dir, rel) }

// begin writes the swap file durably, which is the point of no return. It sets sw.Version just
// before it writes.
func (h *Held) begin(sw *logfile.Swap, leftovers []string) error {
	for _, rel := range slices.Concat(sw.Remove, sw.Replace) {
		there, err := h.exists(rel)
		if err != nil {
			return err
		}
		if there {
			sw.Old = append(sw.Old, rel)
		}
	}
	sw.Remove = append(sw.Remove, leftovers...)
	for _, dir := range []string{
		filepath.Join(sw.Quarantine, stagedDir, logfile.SegmentsDir), filepath.Join(sw.Quarantine, stagedDir),
		filepath.Join(sw.Quarantine, logfile.SegmentsDir), sw.Quarantine, QuarantineDir, ".",
	} {
		if err := h.files.SyncDir(h.abs(dir)); err != nil {
			return err
		}
	}
	sw.Version = logfile.SwapVersion
	text, err := json.MarshalIndent(sw, "", "  ")
	if err != nil {
		return err
	}
	f, err := logfile.WriteFile(h.files, h.p.Dir, h.abs(logfile.SwapName), append(text, '\n'))
	if err != nil {
		return err
	}
	return f.Close()
}

// carryOut keeps the old files and puts the new ones in their places. An interrupted run may have
// done any step already.
//
// No file is renamed from one directory to another, because a power cut could leave it in neither.
// It gets a second name, and loses the first once the second is durable.
func (h *Held) carryOut(sw *logfile.Swap) error {
	staged := filepath.Join(sw.Quarantine, stagedDir)
	for _, rel := range sw.Old {
		if err := h.keepOld(sw.Quarantine, rel); err != nil {
			return err
		}
	}
	if err := h.syncDirs(sw.Quarantine, sw.Old); err != nil {
		return err
	}
	var ready []string
	for _, rel := range sw.Replace {
		there, err := h.exists(filepath.Join(staged, rel))
		if err != nil {
			return err
		}
		if !there {
			continue // an earlier run has put it in place, durably
		}
		ready = append(ready, rel)
		if err := h.addName(filepath.Join(staged, rel), rel, copyAll); err != nil {
			return fmt.Errorf("installing the new %s: %w", rel, err)
		}
	}
	for _, rel := range sw.Remove {
		err := h.remove(".", []string{rel})
		// A leftover of a trim may stay if it is unreadable. The next open logs that.
		if kept := slices.Contains(sw.Old, rel); err != nil && (kept || !dirs.Unreadable(err)) {
			return err
		}
	}
	if err := h.syncDirs(".", slices.Concat(sw.Replace, sw.Remove)); err != nil {
		return err
	}
	// A second name would keep a segment's bytes on disk after a trim.
	if err := h.remove(staged, ready); err != nil {
		return err
	}
	if err := h.syncDirs(staged, sw.Replace); err != nil {
		return err
	}
	if err := h.files.Remove(h.abs(logfile.SwapName)); err != nil {
		return err
	}
	return h.files.SyncDir(h.p.Dir)
}

// keepOld gives the file rel a name in the quarantine directory place, unless it already has one.
func (h *Held) keepOld(place, rel string) error {
	kept := filepath.Join(place, rel)
	if there, err := h.exists(kept); err != nil || there {
		return err
	}
	if err := h.files.MkdirAll(h.abs(filepath.Dir(kept))); err != nil {
		return err
	}
	_, err := h.files.List(h.abs(rel))
	if err == nil { // a foreign directory, which cannot have two names
		err = h.files.Rename(h.abs(rel), h.abs(kept))
	} else {
		err = h.addName(rel, kept, salvage)
	}
	if err != nil {
		return fmt.Errorf("saving the old %s in %s: %w", rel, place, err)
	}
	return nil
}

// addName gives a file a second name, and replaces any file of that name. It makes a copy if the
// file system has no hard links.
func (h *Held) addName(rel, name string, copyWith copyFunc) error {
	from, to, temporary := h.abs(rel), h.abs(name), h.abs(name)+logfile.TempSuffix
	if err := h.remove(".", []string{name + logfile.TempSuffix}); err != nil {
		return err
	}
	if err := h.files.Link(from, temporary); err != nil {
		if err := h.copyOf(from, temporary, copyWith); err != nil {
			return err
		}
	}
	if err := h.files.Rename(temporary, to); err != nil {
		return err
	}
	// Rename does nothing if both names are links to one file.
	return h.remove(".", []string{name + logfile.TempSuffix})
}

// copyFunc copies a file of the given size.
type copyFunc func(out, in logfile.File, size int64) error

func copyAll(out, in logfile.File, size int64) error { return copyBytes(out, in, 0, size) }

// salvage copies a damaged file, with zeros for the pages that cannot be read.
func salvage(out, in logfile.File, size int64) error {
	err := copyAll(out, in, size)
	if !dirs.Unreadable(err) {
		return err
	}
	for at := int64(0); at < size; at += logfile.PageSize {
		b := make([]byte, min(logfile.PageSize, size-at))
		if n, err := in.ReadAt(b, at); n < len(b) {
			if !dirs.Unreadable(err) {
				return fmt.Errorf("reading byte %d: %w", at+int64(n), err)
			}
			clear(b[n:])
		}
		if _, err := out.WriteAt(b, at); err != nil {
			return err
		}
	}
	return nil
}

func (h *Held) copyOf(from, to string, copyWith copyFunc) error {
	in, err := h.files.Open(from, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer in.Close()
	size, err := in.Size()
	if err != nil {
		return err
	}
	return h.writeSynced(to, os.O_CREATE|os.O_RDWR|os.O_TRUNC, func(out logfile.File) error {
		return copyWith(out, in, size)
	})
}

// writeSynced opens a file, calls write, and syncs and closes the file.
func (h *Held) writeSynced(path string, flag int, write func(logfile.File) error) error {
	f, err := h.files.Open(path, flag)
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// remove removes the named files of a directory. A missing file is no error.
func (h *Held) remove(dir string, names []string) error {
	for _, name := range names {
		if err := h.files.Remove(h.abs(filepath.Join(dir, name))); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// syncDirs syncs top, and each directory under it that holds one of the named files.
func (h *Held) syncDirs(top string, names []string) error {
	dirs := []string{top}
	for _, name := range names {
		if dir := filepath.Join(top, filepath.Dir(name)); !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	for _, dir := range dirs {
		if err := h.files.SyncDir(h.abs(dir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (h *Held) exists(rel string) (bool, error) {
	f, err := h.files.Open(h.abs(rel), os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, h.p.ReadError(rel, -1, 0, err)
	}
	return true, f.Close()
}

// survey surveys the directory. It refuses one with an unfinished swap.
func (h *Held) survey() (*logfile.Survey, error) {
	if err := logfile.CheckNoSwap(h.files, h.p); err != nil {
		return nil, err
	}
	return logfile.TakeSurvey(h.files, h.p)
}

// copyBytes copies a range of bytes of in to the beginning of out.
func copyBytes(out, in logfile.File, from, to int64) error {
	buf := make([]byte, min(max(to-from, 1), logfile.ScanWindow))
	for at := int64(0); from+at < to; {
		n := int(min(to-from-at, int64(len(buf))))
		if got, err := in.ReadAt(buf[:n], from+at); got < n {
			return fmt.Errorf("reading byte %d: %w", from+at, err)
		}
		if _, err := out.WriteAt(buf[:n], at); err != nil {
			return err
		}
		at += int64(n)
	}
	return nil
}
