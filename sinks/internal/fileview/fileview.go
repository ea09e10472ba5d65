// Package fileview implements [readback.Viewer] for a folder of files that Kafka Connect has written.
// It lets the sink write each record into a file in memory, and decodes that file in the same way as
// the connector's files. Its values are not safe for concurrent use.
package fileview

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// Write returns the files that a sink would write for a batch with one record.
type Write func(ctx context.Context, rec *record.Record) (files []File, refused, err error)

// File is a file in memory. Its name is relative to the sink's folder.
type File struct {
	Name    string
	Content *bytes.Buffer
}

type viewer struct {
	folder readback.Folder
	write  Write
}

// New returns the viewer of a folder. It performs no I/O.
func New(folder readback.Folder, write Write) readback.Viewer { return viewer{folder, write} }

// View implements [readback.Viewer]. A row's locator is the folder of its file.
func (v viewer) View(ctx context.Context, rec *record.Record) (view readback.View, _ error) {
	files, refused, err := v.write(ctx, rec)
	if refused != nil || err != nil {
		return readback.View{Refused: refused}, err
	}
	for _, f := range files {
		tail, err := decode(f.Name, memory{bytes.NewReader(f.Content.Bytes())}, int64(f.Content.Len()), readback.NewestRows)
		if err != nil {
			return view, err
		}
		folder, _ := path.Split(f.Name)
		for _, values := range tail.rows {
			view.Rows = append(view.Rows, readback.RowView{Flags: readback.Whole, Locator: folder, Values: values})
		}
	}
	if len(view.Rows) == 1 {
		view.Rows[0].Key = keyOf(record.RecordID{Topic: rec.Topic, Partition: rec.Partition, Offset: rec.Offset})
	}
	return view, nil
}

type memory struct{ *bytes.Reader }

func (memory) Close() error { return nil }

func keyOf(id record.RecordID) readback.Key {
	var d readback.Digest
	d.Bytes(0, []byte(id.Topic))
	d.Number(0, uint64(id.Partition))
	d.Number(0, uint64(id.Offset))
	return readback.Key{Digest: d.Take()}
}

// Find implements [readback.Viewer].
func (v viewer) Find(ctx context.Context, _ string, rows []*readback.RowView) (readback.Found, error) {
	abilities := readback.AbilitiesOf(v.folder)
	if abilities.OpenFormer != nil {
		if found, err := readFormer(ctx, abilities); !errors.Is(err, fs.ErrNotExist) {
			return found, err
		}
	}
	if hasFiles, err := v.hasFiles(ctx); !hasFiles {
		return readback.Found{IsEmpty: true}, err
	}
	if abilities.FindFiles == nil {
		return readback.Found{Limit: "this kind of store cannot list files by their names"}, nil
	}
	s := search{folder: v.folder, findFiles: abilities.FindFiles}
	err := s.run(ctx, rows)
	return s.found, err
}

var errEnough = errors.New("enough names were listed")

func (v viewer) hasFiles(ctx context.Context) (bool, error) {
	err := v.folder.Walk(ctx, func(string) error { return errEnough })
	if errors.Is(err, errEnough) {
		return true, nil
	}
	return false, err
}

// formerBytes is how much of the end of the FileStream connector's file is read.
const formerBytes = 8 << 20

// readFormer reads the last lines of the file that the folder replaces.
func readFormer(ctx context.Context, folder readback.Abilities) (found readback.Found, _ error) {
	content, size, err := folder.OpenFormer(ctx)
	if err != nil {
		return found, err
	}
	defer func() { _ = content.Close() }()
	start := max(0, size-formerBytes)
	tail, err := decodeLines(io.NewSectionReader(content, start, size-start), readback.NewestRows)
	if err != nil {
		return found, fmt.Errorf("reading the connector's file: %w", err)
	}
	found.IsEmpty = size == 0
	for _, values := range tail.rows {
		found.Rows = append(found.Rows, readback.RowView{Values: values})
	}
	return found, nil
}
