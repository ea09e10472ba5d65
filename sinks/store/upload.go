package store

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/semaphore"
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
	uploader *Uploader
	store    Store
	// redact takes each error of the store.
	redact func(error) error
	// ctx ends with the first error of any part.
	ctx  context.Context
	fail context.CancelCauseFunc
	// room has maxCalls units. A full part takes several.
	room    *semaphore.Weighted
	sending sync.WaitGroup
	files   []*upload
}

func (p *Uploader) newDraft(ctx context.Context, into Store, redact func(error) error) *draft {
	d := &draft{uploader: p, store: into, redact: redact, room: semaphore.NewWeighted(maxCalls)}
	d.ctx, d.fail = context.WithCancelCause(ctx)
	return d
}

func (d *draft) create(name string) *upload {
	u := &upload{draft: d, name: name}
	u.begin = sync.OnceValue(func() error {
		id, err := d.store.Begin(d.ctx, u.name)
		if err == nil {
			u.id = id
		}
		return err
	})
	d.files = append(d.files, u)
	return u
}

// wait waits for all parts, and returns the uploads and the first error. err is the result of
// writing the files.
func (d *draft) wait(err error) ([]Upload, error) {
	if err != nil {
		d.fail(err)
	}
	files := d.takeUploads()
	err = context.Cause(d.ctx)
	d.fail(nil)
	return files, err
}

// takeUploads waits for the parts that are being sent, and empties the draft. It returns the uploads
// that have begun.
func (d *draft) takeUploads() (files []Upload) {
	d.sending.Wait()
	for _, u := range d.files {
		file := Upload{Name: u.name, ID: u.id}
		for _, tag := range u.tags {
			file.Tags = append(file.Tags, *tag)
		}
		if len(file.Tags) > 0 {
			files = append(files, file)
		}
	}
	d.files = nil
	return files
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
	size := u.draft.uploader.partBytes
	for rest := p; len(rest) > 0; {
		if len(u.part) == size { // only now is it known not to be the last
			if err := u.send(false); err != nil {
				return 0, err
			}
		}
		n := min(len(rest), size-len(u.part))
		if cap(u.part) < size && (len(u.tags) > 0 || len(u.part)+n > smallBytes) {
			u.part = append(u.draft.uploader.takeBuffer(), u.part...)
		}
		u.part, rest = append(u.part, rest[:n]...), rest[n:]
	}
	return len(p), nil
}

// Close sends the last part.
func (u *upload) Close() error {
	if len(u.part) == 0 {
		return nil
	}
	return u.send(true)
}

// send starts to send the collected part, as soon as there is room.
func (u *upload) send(last bool) error {
	d, size, part := u.draft, u.draft.uploader.partBytes, u.part
	if len(u.tags) == maxParts {
		return fmt.Errorf("a file requires more than %d parts of %d bytes: increase partBytes", maxParts, size)
	}
	full, units := cap(part) >= size, int64(1)
	if full {
		units = maxCalls / partsInFlight
	}
	if d.room.Acquire(d.ctx, units) != nil {
		return context.Cause(d.ctx)
	}
	tag := new(string)
	u.part, u.tags = nil, append(u.tags, tag)
	number := len(u.tags)
	put := d.store.PutPart
	if sequential, ok := d.store.(Sequential); ok && last {
		put = sequential.PutLastPart
	}
	d.sending.Go(func() {
		defer d.room.Release(units)
		err := u.begin()
		if err == nil {
			*tag, err = put(d.ctx, u.name, u.id, number, part)
		}
		if err != nil {
			d.fail(d.redact(err))
		} else if full {
			d.uploader.buffers.Put(&part)
		}
	})
	return nil
}
