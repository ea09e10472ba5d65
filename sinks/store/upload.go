package store

import (
	"context"
	"fmt"
	"io"
	"sync"

	"golang.org/x/sync/semaphore"

	"forebay/sinks/format"
)

const (
	// maxParts is the most parts that S3 allows an upload.
	maxParts = 10_000
	// partsInFlight bounds the full parts that one attempt sends at a time.
	partsInFlight = 4
	// smallBytes is the size up to which a file does without a buffer for a full part.
	smallBytes = 1 << 20
)

// draft is the uploads of one attempt. Parts are sent while the next ones are encoded.
type draft struct {
	sink     *Sink
	manifest *manifest
	// ctx ends with the first error of any part.
	ctx  context.Context
	fail context.CancelCauseFunc
	// room has maxCalls units. A full part takes several.
	room    *semaphore.Weighted
	sending sync.WaitGroup
	files   []*upload
}

func (s *Sink) newDraft(ctx context.Context, m *manifest) *draft {
	d := &draft{sink: s, manifest: m, room: semaphore.NewWeighted(maxCalls)}
	d.ctx, d.fail = context.WithCancelCause(ctx)
	return d
}

func (d *draft) create(of format.File) (io.WriteCloser, error) {
	s, m := d.sink, d.manifest
	u := &upload{draft: d, name: s.cfg.Format.Name(s.batchID(m.seq), m.revision, of)}
	u.begin = sync.OnceValue(func() error {
		id, err := s.store.Begin(d.ctx, u.name)
		if err == nil {
			u.id = id
		}
		return err
	})
	d.files = append(d.files, u)
	return u, nil
}

// wait waits for all parts, adds the uploads to the manifest, and returns the first error. err is
// the result of writing the files.
func (d *draft) wait(err error) error {
	if err != nil {
		d.fail(err)
	}
	d.sending.Wait()
	err = context.Cause(d.ctx)
	d.fail(nil)
	for _, u := range d.files {
		file := Upload{Name: u.name, ID: u.id}
		for _, tag := range u.tags {
			file.Tags = append(file.Tags, *tag)
		}
		if len(file.Tags) > 0 {
			d.manifest.Files = append(d.manifest.Files, file)
		}
	}
	return err
}

// upload is one file of a draft. It begins in the store with its first part.
type upload struct {
	draft *draft
	name  string
	begin func() error
	// The goroutines that send parts set the ID and each tag.
	id   string
	tags []*string
	// part collects the next part.
	part []byte
}

func (u *upload) Write(p []byte) (int, error) {
	s := u.draft.sink
	size := s.cfg.PartBytes
	for rest := p; len(rest) > 0; {
		n := min(len(rest), size-len(u.part))
		if cap(u.part) < size && (len(u.tags) > 0 || len(u.part)+n > smallBytes) {
			u.part = append(s.takeBuffer(), u.part...)
		}
		u.part, rest = append(u.part, rest[:n]...), rest[n:]
		if len(u.part) == size {
			if err := u.send(); err != nil {
				return 0, err
			}
		}
	}
	return len(p), nil
}

func (s *Sink) takeBuffer() []byte {
	if idle, ok := s.buffers.Get().(*[]byte); ok {
		return (*idle)[:0]
	}
	return make([]byte, 0, s.cfg.PartBytes)
}

// Close sends the last part.
func (u *upload) Close() error {
	if len(u.part) == 0 {
		return nil
	}
	return u.send()
}

// send starts to send the collected part, as soon as there is room.
func (u *upload) send() error {
	d, s, part := u.draft, u.draft.sink, u.part
	if len(u.tags) == maxParts {
		return fmt.Errorf("a file needs more than %d parts of %d bytes: raise partBytes", maxParts, s.cfg.PartBytes)
	}
	full, units := cap(part) >= s.cfg.PartBytes, int64(1)
	if full {
		units = maxCalls / partsInFlight
	}
	if d.room.Acquire(d.ctx, units) != nil {
		return context.Cause(d.ctx)
	}
	tag := new(string)
	u.part, u.tags = nil, append(u.tags, tag)
	number := len(u.tags)
	d.sending.Go(func() {
		defer d.room.Release(units)
		err := u.begin()
		if err == nil {
			*tag, err = s.store.PutPart(d.ctx, u.name, u.id, number, part)
		}
		if err != nil {
			d.fail(s.discreet(err))
		} else if full {
			s.buffers.Put(&part)
		}
	})
	return nil
}
