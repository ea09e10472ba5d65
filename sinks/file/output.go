package file

import (
	"context"
	"errors"
	"fmt"
	"io"

	"forebay/internal/record"
	"forebay/sinks/format"
)

// draft tracks the temporary files of one delivery attempt.
type draft struct {
	ctx     context.Context
	sink    *Sink
	id      record.BatchID
	outputs []*output
}

// names are the two names of a file. [directory.path] turns each into a path.
type names struct {
	Tmp  string `json:"tmp"`
	Name string `json:"name"`
}

// output is one temporary file.
type output struct {
	names
	draft *draft
	// file is nil before it is created and after it is closed.
	file file
}

// create creates a temporary file. It first removes any file that a failed attempt left under the
// same name, so that a hung write of that attempt cannot reach the new file.
func (d *draft) create(of format.File) (io.WriteCloser, error) {
	s := d.sink
	what := fmt.Sprintf("%020d", d.id.Seq)
	if of.Folder != "" || of.Number > 1 {
		what += fmt.Sprint("_", of.Number)
	}
	o := &output{names: names{Tmp: s.tmpName(what), Name: s.format.Name(d.id, 0, of)}, draft: d}
	d.outputs = append(d.outputs, o)
	fsys, path := s.dir.fs, s.dir.path(o.Tmp)
	var f file
	err := s.dir.stubborn.Do(d.ctx, func() (err error) {
		if err := removeIfThere(fsys, path); err != nil {
			return err
		}
		f, err = fsys.Create(path)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("creating the temporary file: %w", err)
	}
	o.file = f
	return o, nil
}

func (o *output) Write(b []byte) (int, error) {
	f := o.file
	err := o.draft.sink.dir.stubborn.Do(o.draft.ctx, func() error {
		_, err := f.Write(b)
		return err
	})
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

// Close syncs and closes the file.
func (o *output) Close() error {
	f := o.file
	o.file = nil
	return o.draft.sink.dir.stubborn.Do(o.draft.ctx, func() error { return errors.Join(f.Sync(), f.Close()) })
}

// restart discards the files that were written so far. If one cannot be removed, the next file of
// that name replaces it, or the next Open removes it.
func (d *draft) restart() error {
	d.discard()
	d.outputs = nil
	return context.Cause(d.ctx)
}

// discard removes the attempt's files, if the file system still responds. Otherwise the next
// attempt or the next Open removes them.
func (d *draft) discard() {
	for _, o := range d.outputs {
		f, fsys, path := o.file, d.sink.dir.fs, d.sink.dir.path(o.Tmp)
		d.sink.dir.undo(d.ctx, func() error {
			if f != nil {
				f.Close()
			}
			return removeIfThere(fsys, path)
		})
	}
}
