package gcs

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"forebay/sinks/internal/cloud"
	"forebay/sinks/store"
)

const (
	ownFolder = "_forebay/"
	// partsPrefix is hidden from readers, and lies outside the listings of package store.
	partsPrefix = ownFolder + "parts/_"
	// maxSources is the most objects that Google composes in one request.
	maxSources = 32
	// maxDeletes bounds the deletes in flight for one upload.
	maxDeletes = 8
)

var errUnmet = errors.New("the object store reported a failed precondition, but the object does not exist: check the bucket's policies")

// Begin makes no request. An upload is only its parts.
func (b *bucket) Begin(context.Context, string) (string, error) { return rand.Text(), nil }

func (b *bucket) partKey(id string, number int) string {
	return fmt.Sprintf("%s%s-%d", b.parts, id, number)
}

// PutPart returns the part's generation as its tag. So a request that arrives late, and makes a
// deleted part again, does not revive the upload.
func (b *bucket) PutPart(ctx context.Context, name, id string, number int, content []byte) (string, error) {
	key := b.partKey(id, number)
	made, err := b.insert(ctx, object{Name: key, StorageClass: b.storageClass, Metadata: metadata{b.folder + name}}, content)
	if errors.Is(err, store.ErrExists) { // an earlier try has lost its answer
		made, err = b.stat(ctx, key)
	}
	return made.Generation, err
}

// Complete composes the file, and deletes the parts before it returns (hard case 124).
func (b *bucket) Complete(ctx context.Context, u store.Upload) error {
	key, sources := b.folder+u.Name, make([]object, len(u.Tags))
	for i, tag := range u.Tags {
		sources[i] = object{Name: b.partKey(u.ID, i+1), Generation: tag}
	}
	used := slices.Clone(sources)
	for len(sources) > maxSources {
		head := object{Name: sources[maxSources-1].Name + "-head"}
		err := b.compose(ctx, u.ID, object{Name: head.Name, Metadata: metadata{key}}, sources[:maxSources])
		// Another call may have done this step. If a part is lost instead, the last step fails.
		if err != nil && !unmet(err) {
			return err
		}
		sources, used = sources[maxSources-1:], append(used, head)
		sources[0] = head
	}
	result := b.compose(ctx, u.ID, object{Name: key}, sources)
	if errors.Is(result, store.ErrExists) { // the status has other causes too
		if _, err := b.stat(ctx, key); err != nil {
			return cmp.Or(cloud.UnlessMissing(err), error(&store.NamelessError{Err: errUnmet}))
		}
	} else if result != nil {
		return result
	}
	return cmp.Or(b.removeAll(ctx, used), result)
}

// unmet tells whether a compose found its target there, or a source gone.
func unmet(err error) bool {
	return errors.Is(err, store.ErrExists) || errors.Is(err, store.ErrNotFound)
}

// compose joins objects of one upload. It asks the store to delete them in the same request,
// because only then are they billed neither as soft-deleted nor as deleted early.
func (b *bucket) compose(ctx context.Context, id string, target object, sources []object) error {
	target.ContentType, target.StorageClass = contentType, b.storageClass
	body, err := json.Marshal(struct {
		Target  object   `json:"destination"`
		Sources []object `json:"sourceObjects"`
		Delete  bool     `json:"deleteSourceObjects"`
	}{target, sources, true})
	if err != nil {
		return err
	}
	r := cloud.Request{
		Method: http.MethodPost, URL: b.at(target.Name) + "/compose", Query: b.ifAbsent(),
		Header: map[string]string{"Content-Type": "application/json"}, Body: [][]byte{body}, Once: true,
	}
	if _, err = call[object](ctx, b, r); err == nil || unmet(err) {
		return err
	}
	// The emulator reports a missing source as an internal error, which no retry cures.
	left, err := b.partsOf(ctx, id)
	if err != nil {
		return err
	}
	for _, source := range sources {
		if !slices.ContainsFunc(left, func(o object) bool { return o.Name == source.Name }) {
			return store.ErrNotFound
		}
	}
	r.Once = false
	_, err = call[object](ctx, b, r)
	return err
}

func (b *bucket) partsOf(ctx context.Context, id string) (parts []object, err error) {
	for o, err := range b.list(ctx, b.parts+id+"-") {
		if err != nil {
			return nil, err
		}
		parts = append(parts, o)
	}
	return parts, nil
}

func (b *bucket) removeAll(ctx context.Context, objects []object) error {
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(maxDeletes)
	for _, o := range objects {
		calls.Go(func() error { return b.remove(ctx, o) })
	}
	return calls.Wait()
}

func (b *bucket) Abort(ctx context.Context, u store.Upload) error {
	parts, err := b.partsOf(ctx, u.ID)
	if err != nil {
		return err
	}
	return b.removeAll(ctx, parts)
}

func (b *bucket) Unfinished(ctx context.Context) iter.Seq2[store.Upload, error] {
	return func(yield func(store.Upload, error) bool) {
		last := ""
		for o, err := range b.list(ctx, b.parts) {
			id, _, _ := strings.Cut(strings.TrimPrefix(o.Name, b.parts), "-")
			name, ours := strings.CutPrefix(o.Metadata.File, b.folder)
			if (err != nil || (ours && id != last)) && !yield(store.Upload{Name: name, ID: id}, err) {
				return
			}
			last = id
		}
	}
}
