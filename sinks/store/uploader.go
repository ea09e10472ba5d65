package store

import (
	"cmp"
	"context"
	"io/fs"
	"sync"
)

// Uploader streams files into stores, and reuses the buffers of their parts. It is safe for
// concurrent use.
type Uploader struct {
	partBytes int
	// buffers holds idle buffers of partBytes, as *[]byte.
	buffers sync.Pool
}

// NewUploader returns an uploader for parts of a size. 0 means [DefaultPartBytes].
func NewUploader(partBytes int) *Uploader {
	return &Uploader{partBytes: cmp.Or(partBytes, DefaultPartBytes)}
}

func (p *Uploader) takeBuffer() []byte {
	if idle, ok := p.buffers.Get().(*[]byte); ok {
		return (*idle)[:0]
	}
	return make([]byte, 0, p.partBytes)
}

// Create begins a file, whose name must be new. The caller must call Close or Abort.
func (p *Uploader) Create(ctx context.Context, into Store, name string) *File {
	d := p.newDraft(ctx, into, func(err error) error { return err })
	return &File{ctx: ctx, upload: d.create(name)}
}

// File is an object that is being written, by one goroutine. Nobody sees it before Close. It holds
// at most five parts in memory.
type File struct {
	ctx    context.Context
	upload *upload
	ended  bool
}

// Write sends each full part in the background. So its error may be that of an earlier part.
func (f *File) Write(p []byte) (int, error) {
	if f.ended {
		return 0, fs.ErrClosed
	}
	n, err := f.upload.Write(p)
	if err != nil {
		f.upload.draft.fail(err)
	}
	return n, err
}

// Close makes the object whole and durable. It gives [ErrExists] if the name is taken. After any
// other error, the object is whole or absent. A small file takes one request.
func (f *File) Close() error {
	if f.ended {
		return fs.ErrClosed
	}
	f.ended = true
	u, d := f.upload, f.upload.draft
	if len(u.tags) == 0 && len(u.part) <= smallBytes {
		if _, err := d.wait(nil); err != nil {
			return err
		}
		return d.store.PutIfAbsent(f.ctx, u.name, u.part)
	}
	files, err := d.wait(u.Close())
	if err == nil {
		err = d.store.Complete(f.ctx, files[0])
	}
	if err != nil {
		f.discard(files)
	}
	return err
}

// Abort discards the file, even if its context has ended. After Close it does nothing.
func (f *File) Abort() {
	if !f.ended {
		f.ended = true
		files, _ := f.upload.draft.wait(fs.ErrClosed)
		f.discard(files)
	}
}

func (f *File) discard(files []Upload) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(f.ctx), undoTimeout)
	defer cancel()
	for _, u := range files {
		if u.ID != "" {
			_ = f.upload.draft.store.Abort(ctx, u) // no reader sees an upload that stays
		}
	}
}
