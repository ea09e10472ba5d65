package file

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
)

// A split batch has several files, and no system call renames them all atomically. The sink
// therefore first publishes a list of the files, which commits the batch. Any sink that finds the
// list renames the remaining files. DESIGN.md explains why a crash at any step is safe.

// listFormat is the version of fileList.
const listFormat = 1

// fileList is the content of .files-<lane>.
type fileList struct {
	Format int     `json:"format"`
	Seq    uint64  `json:"seq"`
	Files  []names `json:"files"`
}

// splitPublisher publishes the split batches of a sink, and completes those that an earlier attempt
// left unfinished.
type splitPublisher struct{ sink *Sink }

func (s *Sink) splits() splitPublisher { return splitPublisher{s} }

func (p splitPublisher) listName() string { return fmt.Sprint(listPrefix, p.sink.id.Lane) }

// publish publishes the list of a draft's files, and then the files.
func (p splitPublisher) publish(ctx context.Context, d *draft) error {
	s := p.sink
	list := fileList{Format: listFormat, Seq: d.id.Seq}
	for _, o := range d.outputs {
		list.Files = append(list.Files, o.names)
	}
	content, err := json.Marshal(list)
	if err == nil {
		err = s.dir.sync(ctx, s.dir.ownDir()) // the temporary names must be durable before the list is
	}
	if err != nil {
		d.discard()
		return err
	}
	fsys, holds := s.dir.fs, s.holderCheck()
	s.listed = true
	err = s.writeSmall(ctx, s.tmpName(tmpList), p.listName(), append(content, '\n'), func(tmp, final string) error {
		if err := holds(); err != nil {
			return err
		}
		return fsys.Publish(tmp, final)
	})
	if err != nil {
		if errors.Is(err, sinks.ErrFenced) || p.surelyUnlisted(ctx) {
			d.discard()
		}
		return err
	}
	if err := p.completeList(ctx); err != nil {
		return err
	}
	if s.mark.delivered < d.id.Seq {
		return errors.New("the batch's temporary files were removed before they could be renamed; the batch will be written again")
	}
	return nil
}

// surelyUnlisted reports whether the file system confirms that the lane has no list. It returns
// false if the file system fails or hangs.
func (p splitPublisher) surelyUnlisted(ctx context.Context) bool {
	s := p.sink
	fsys := s.dir.fs
	path := s.dir.path(p.listName())
	absent := make(chan bool, 1)
	s.dir.undo(ctx, func() error {
		there, err := fsys.Exists(path)
		absent <- err == nil && !there
		return nil
	})
	return len(absent) > 0 && <-absent
}

// completeList finishes the publication of a split batch, if one was begun. Afterwards the mark
// includes the batch, unless some of its files were lost.
func (p splitPublisher) completeList(ctx context.Context) error {
	s := p.sink
	if !s.listed {
		return nil
	}
	fsys, path := s.dir.fs, s.dir.path(p.listName())
	list, content, err := p.readList(ctx)
	if err != nil {
		return err
	}
	if list != nil {
		// A hung call may resume after the list was replaced, so each call checks the list first.
		whileListed := func(op func() error) error {
			return s.asHolder(ctx, func() error {
				if now, err := s.dir.readIfThere(path); err != nil || !bytes.Equal(now, content) {
					return err
				}
				return op()
			})
		}
		if err := p.nameFiles(ctx, list, whileListed); err != nil {
			return fmt.Errorf("renaming the files of batch %v: %w", record.ShortBatch(record.BatchID{Lane: s.id.Lane, Seq: list.Seq}), err)
		}
		if err := whileListed(func() error { return removeIfThere(fsys, path) }); err != nil {
			return fmt.Errorf("removing the batch's file list: %w", err)
		}
	}
	s.listed = false
	return nil
}

// readList returns the lane's list and its bytes, or nil if there is none.
func (p splitPublisher) readList(ctx context.Context) (*fileList, []byte, error) {
	s := p.sink
	path := s.dir.path(p.listName())
	var content []byte
	err := s.dir.stubborn.Do(ctx, func() (err error) {
		content, err = s.dir.readIfThere(path)
		return err
	})
	if err != nil {
		return nil, nil, fmt.Errorf("reading the batch's file list: %w", err)
	}
	if content == nil {
		return nil, nil, nil
	}
	list, err := p.parseList(content, path)
	return list, content, err
}

func (p splitPublisher) parseList(content []byte, path string) (*fileList, error) {
	var list fileList
	err := json.Unmarshal(content, &list)
	if err == nil && list.Format > listFormat {
		return nil, sinks.Permanent(fmt.Errorf("%s has format %d, which this version of Forebay does not support: use the version that wrote the file", path, list.Format))
	}
	foreign := func(n names) bool {
		id, isBatch := format.BatchOf(n.Name)
		validName := isBatch && id == record.BatchID{Lane: p.sink.id.Lane, Seq: list.Seq} && filepath.IsLocal(n.Name)
		lane, _, _, isTmp := parseTmp(n.Tmp)
		validTmp := isTmp && lane == p.sink.id.Lane && filepath.Base(n.Tmp) == n.Tmp
		return !validName || !validTmp
	}
	parsed := err == nil && list.Format == listFormat
	if !parsed || len(list.Files) == 0 || slices.ContainsFunc(list.Files, foreign) {
		return nil, sinks.Permanent(fmt.Errorf("cannot parse the file list %s: remove it, together with all files of the batch at the lane's cursor, and the sink will write that batch again", path))
	}
	return &list, nil
}

// nameFiles renames each file of a list to its final name, makes the names durable, and marks the
// batch as delivered.
func (p splitPublisher) nameFiles(ctx context.Context, list *fileList, whileListed func(func() error) error) error {
	s := p.sink
	if list.Seq <= s.mark.delivered {
		return nil // a consumer may have removed the files since then
	}
	// The attempt that published the list may have died before this sync.
	if err := s.dir.sync(ctx, s.dir.ownDir()); err != nil {
		return err
	}
	for _, n := range list.Files {
		switch err := p.nameFile(ctx, n); {
		case errors.Is(err, errLost):
			return p.withdraw(ctx, list, whileListed)
		case err != nil:
			return s.format.Discreet(err)
		}
	}
	if err := p.syncFolders(ctx, list); err != nil {
		return err
	}
	return s.markDelivered(ctx, record.BatchID{Lane: s.id.Lane, Seq: list.Seq}, true)
}

// errLost means that a file has neither of its names.
var errLost = errors.New("the file no longer exists")

func (p splitPublisher) nameFile(ctx context.Context, n names) error {
	s := p.sink
	fsys, tmp, final := s.dir.fs, s.dir.path(n.Tmp), s.dir.path(n.Name)
	return s.asHolder(ctx, func() error {
		named, err := fsys.Exists(final)
		if err != nil {
			return err
		}
		if named {
			return removeIfThere(fsys, tmp) // a crash can leave both names
		}
		if there, err := fsys.Exists(tmp); err != nil {
			return err
		} else if !there {
			return errLost
		}
		if err := fsys.MakeDir(filepath.Dir(final)); err != nil {
			return err
		}
		return fsys.Publish(tmp, final)
	})
}

func (p splitPublisher) syncFolders(ctx context.Context, list *fileList) error {
	s := p.sink
	for _, n := range list.Files {
		fsys, folder := s.dir.fs, filepath.Dir(s.dir.path(n.Name))
		err := s.dir.stubborn.Do(ctx, func() error { return fsys.SyncDir(folder) })
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return s.format.Discreet(err)
		}
	}
	return nil
}

// withdraw removes the remaining files of a batch that has lost a file, so that the batch is
// written again. This is safe because the batch is at or above the cursor, so no consumer has
// removed any part of it.
func (p splitPublisher) withdraw(ctx context.Context, list *fileList, whileListed func(func() error) error) error {
	s := p.sink
	s.cfg.Logger.WarnContext(ctx, "a file of an unfinished batch is missing; removing the batch's other files",
		"batch", record.BatchID{Lane: s.id.Lane, Seq: list.Seq}.String())
	fsys := s.dir.fs
	var paths []string
	for _, n := range list.Files {
		paths = append(paths, s.dir.path(n.Tmp), s.dir.path(n.Name))
	}
	err := whileListed(func() error {
		for _, path := range paths {
			if err := removeIfThere(fsys, path); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return s.format.Discreet(err)
	}
	return p.syncFolders(ctx, list)
}
