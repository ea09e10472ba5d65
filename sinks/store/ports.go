package store

import (
	"context"
	"errors"
	"iter"
)

// Store is a folder in an object store. Names are relative to it, and have slashes.
//
// It is safe for concurrent use. Each call returns soon after its context ends. A write that
// returns an error may have taken effect, or may still do so at any later time.
//
// The name of a batch's file may quote a record. So the error of a call about such files counts as
// private, unless it is a [NamelessError].
type Store interface {
	Objects
	Uploads
	// Close releases idle connections. The store may be used again.
	Close()
}

// Objects are small, and are written in one step. A write is durable when it returns nil, and
// every later read and listing sees it.
type Objects interface {
	// PutIfAbsent makes an object. It gives ErrExists if the name is taken. Of several calls for
	// one name, only one takes effect.
	PutIfAbsent(ctx context.Context, name string, content []byte) error
	// Get gives ErrNotFound for a missing object.
	Get(ctx context.Context, name string) ([]byte, error)
	// List gives the names that begin with prefix. An error ends the sequence. It may miss objects
	// that come or go meanwhile.
	List(ctx context.Context, prefix string) iter.Seq2[string, error]
	// Delete removes an object. A missing object is not an error.
	Delete(ctx context.Context, name string) error
}

// Uploads writes the files of batches as multipart uploads, with the semantics of PutIfAbsent.
// Nobody sees an upload before it is completed. Any process may complete it, and it makes an
// object at most once.
//
// Each step is durable when it returns nil, and every later read and listing sees it. The parts
// may be sent in any order, after Begin and before Complete.
type Uploads interface {
	// Begin starts an upload, and returns its ID.
	Begin(ctx context.Context, name string) (id string, err error)
	// PutPart sends a part, and returns its tag. Parts count from 1, and all but the last have the
	// same size. After an error it may go on reading content.
	PutPart(ctx context.Context, name, id string, number int, content []byte) (tag string, err error)
	// Complete makes the object. It gives ErrExists if the name is taken. It gives ErrNotFound if
	// the upload or one of its parts is gone, as it is after an earlier Complete. It also gives
	// ErrNotFound if the store asks for a new upload.
	Complete(ctx context.Context, u Upload) error
	// Abort discards an upload. A missing upload is not an error.
	Abort(ctx context.Context, u Upload) error
	// Unfinished gives the uploads that are neither completed nor aborted, without their tags.
	Unfinished(ctx context.Context) iter.Seq2[Upload, error]
}

// Sequential is a [Store] that writes the parts of an upload as one stream. PutPart may wait for
// the earlier parts, and makes nothing durable. Each part is sent once. All get the same context,
// which ends after the last part or the first error.
type Sequential interface {
	// PutLastPart replaces PutPart for the last part. It makes all parts durable.
	PutLastPart(ctx context.Context, name, id string, number int, content []byte) (tag string, err error)
}

// Versioned is an optional part of a [Store] in which a delete can leave a marker, which each
// later listing has to pass.
type Versioned interface {
	// KeepsVersions tells whether there may be such markers. It sends no request.
	KeepsVersions() bool
	// ListAfter is List for the names that sort after a name.
	ListAfter(ctx context.Context, prefix, after string) iter.Seq2[string, error]
}

// Inspector is an optional part of the [Store] that holds the files.
type Inspector interface {
	// Inspect is the last step of [Sink.Open], which fails with its error.
	Inspect(ctx context.Context) error
	// Notices gives the dangers that Inspect has found, as [sinks.Notifier] does.
	Notices() []string
}

// Upload is one file on its way into the store.
type Upload struct {
	Name string `json:"name"`
	ID   string `json:"upload"`
	// Tags holds the tag of each part, in order.
	Tags []string `json:"parts,omitempty"`
}

// NamelessError is an error of a [Store] whose text names no file of a batch.
type NamelessError struct{ Err error }

// Error returns the text of Err.
func (e *NamelessError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *NamelessError) Unwrap() error { return e.Err }

// NoBucketError is [ErrNoBucket] in the words of a store that has another name for a bucket.
type NoBucketError struct {
	// Noun is that name, such as "container".
	Noun string
}

// Error says what does not exist.
func (e *NoBucketError) Error() string { return "the " + e.Noun + " does not exist" }

// Unwrap returns ErrNoBucket.
func (e *NoBucketError) Unwrap() error { return ErrNoBucket }

// Errors of a [Store].
var (
	ErrExists   = errors.New("the object already exists")
	ErrNotFound = errors.New("no such object")
	// ErrNoBucket means that the store's bucket does not exist. Any call may give it.
	ErrNoBucket = errors.New("the bucket does not exist")
)
