package replay

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"forebay/internal/api"
	"forebay/internal/base/dirs"
	"forebay/internal/record"
)

// refusalLine is one line of the file of refusals.
type refusalLine struct {
	// Replay is the replay's log id. It comes first, and begins with a version.
	Replay string `json:"replay"`
	Batch  string `json:"batch"`
	Reason string `json:"reason"`
	api.Record
}

// refusalFile is the file of refused records. It is safe for concurrent use.
type refusalFile struct {
	file   *os.File
	replay string

	mu          sync.Mutex
	size, lines int64
	// extents says where each batch's lines lie. So the memory does not grow with the refusals.
	extents map[string][]extent
	// failed is the error of an append. Only the next opening repairs the file's end.
	failed error
}

type extent struct{ from, to int64 }

// openRefusals locks the file, and cuts off a torn line. It refuses a file with other content.
func openRefusals(path, replay string) (*refusalFile, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fmt.Errorf("--refused: %w", err)
	}
	f := &refusalFile{file: file, replay: replay, extents: map[string][]extent{}}
	if err := f.load(); err != nil {
		f.close()
		return nil, fmt.Errorf("--refused %s: %w", path, err)
	}
	return f, nil
}

func (f *refusalFile) close() { _ = f.file.Close() } // each append was synced

func (f *refusalFile) load() error {
	if info, err := f.file.Stat(); err != nil || !info.Mode().IsRegular() {
		return errors.New("not a regular file")
	}
	if err := syscall.Flock(int(f.file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return errors.New("another replay is writing to this file: wait for it to finish")
	} else if err != nil {
		return err
	}
	start := fmt.Appendf(nil, `{"replay":%q,`, f.replay)
	for in := bufio.NewReader(f.file); ; {
		text, err := in.ReadBytes('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		text = bytes.TrimRight(text, "\x00") // as a power cut leaves them
		if !bytes.HasPrefix(text, start) && !bytes.HasPrefix(start, text) {
			return fmt.Errorf("line %d does not belong to this replay: specify a new file", f.lines+1)
		}
		if err != nil { // the earlier run may have died before its sync
			return errors.Join(f.file.Truncate(f.size), f.file.Sync(), dirs.Sync(filepath.Dir(f.file.Name())))
		}
		var line refusalLine
		if err := json.Unmarshal(text, &line); err != nil {
			return fmt.Errorf("line %d is damaged: %w; delete the line, or specify a new file", f.lines+1, err)
		}
		f.note(line.Batch, len(text))
	}
}

// note counts a line at the end of the file.
func (f *refusalFile) note(batch string, length int) {
	list := f.extents[batch]
	if len(list) == 0 || list[len(list)-1].to != f.size {
		list = append(list, extent{from: f.size})
	}
	f.size, f.lines = f.size+int64(length), f.lines+1
	list[len(list)-1].to = f.size
	f.extents[batch] = list
}

// of returns the records of a batch that the file has.
func (f *refusalFile) of(batch record.BatchID) (map[record.RecordID]bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	listed := map[record.RecordID]bool{}
	for _, e := range f.extents[batch.String()] {
		for in := json.NewDecoder(io.NewSectionReader(f.file, e.from, e.to-e.from)); ; {
			var line refusalLine
			if err := in.Decode(&line); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				return nil, fmt.Errorf("reading %s: %w", f.file.Name(), err)
			}
			listed[record.RecordID{Topic: line.Topic, Partition: line.Partition, Offset: line.Offset}] = true
		}
	}
	return listed, nil
}

// add appends those records of a batch that have a reason. They are durable when it returns nil.
func (f *refusalFile) add(batch record.BatchID, reasons map[record.RecordID]string, read func(func(*record.Record) error) error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.failed != nil {
		return f.failed
	}
	out, name := bufio.NewWriter(f.file), batch.String()
	err := read(func(r *record.Record) error {
		reason, refused := reasons[record.IDOf(r)]
		if !refused {
			return nil
		}
		text, err := json.Marshal(refusalLine{f.replay, name, record.Reveal(reason), api.ShowRecord(*r)})
		if err == nil {
			f.note(name, len(text)+1)
			_, err = out.Write(append(text, '\n'))
		}
		return err
	})
	if err == nil {
		err = errors.Join(out.Flush(), f.file.Sync())
	}
	if err != nil {
		f.failed = fmt.Errorf("writing refused records to %s: %w", f.file.Name(), err)
	}
	return f.failed
}
