// Package storetest provides an in-memory object store, and runs the sinktest suite against any
// store while injecting faults into each of the store's calls.
package storetest

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/s2"

	"forebay/sinks/store"
)

// Memory is a [store.Store] in memory. It compresses what it holds, so that a test can measure the
// sink's memory beside it.
type Memory struct {
	mu      sync.Mutex
	objects map[string][][]byte
	uploads map[string]*upload
}

type upload struct {
	name  string
	parts map[int][]byte
}

// NewMemory returns an empty store.
func NewMemory() *Memory {
	return &Memory{objects: map[string][][]byte{}, uploads: map[string]*upload{}}
}

func pack(content []byte) []byte { return bytes.Clone(s2.Encode(nil, content)) }

// do runs op under the lock, unless the context has ended.
func (m *Memory) do(ctx context.Context, op func() error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	return op()
}

// PutIfAbsent implements [store.Objects].
func (m *Memory) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	return m.do(ctx, func() error {
		if m.objects[name] != nil {
			return store.ErrExists
		}
		m.objects[name] = [][]byte{pack(content)}
		return nil
	})
}

// Get implements [store.Objects].
func (m *Memory) Get(ctx context.Context, name string) (content []byte, err error) {
	err = m.do(ctx, func() error {
		if m.objects[name] == nil {
			return store.ErrNotFound
		}
		for _, packed := range m.objects[name] {
			part, err := s2.Decode(nil, packed)
			if err != nil {
				return err
			}
			content = append(content, part...)
		}
		return nil
	})
	return content, err
}

// sequence gives the items that collect returns under the lock.
func sequence[T any](ctx context.Context, m *Memory, collect func() []T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var items []T
		if err := m.do(ctx, func() error { items = collect(); return nil }); err != nil {
			yield(*new(T), err)
		}
		for _, item := range items {
			if !yield(item, nil) {
				return
			}
		}
	}
}

// List implements [store.Objects].
func (m *Memory) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return sequence(ctx, m, func() []string {
		return slices.DeleteFunc(slices.Sorted(maps.Keys(m.objects)), func(name string) bool { return !strings.HasPrefix(name, prefix) })
	})
}

// Delete implements [store.Objects].
func (m *Memory) Delete(ctx context.Context, name string) error {
	return m.do(ctx, func() error { delete(m.objects, name); return nil })
}

// Begin implements [store.Uploads].
func (m *Memory) Begin(ctx context.Context, name string) (string, error) {
	id := rand.Text()
	return id, m.do(ctx, func() error { m.uploads[id] = &upload{name, map[int][]byte{}}; return nil })
}

// PutPart implements [store.Uploads].
func (m *Memory) PutPart(ctx context.Context, name, id string, number int, content []byte) (string, error) {
	return fmt.Sprint(id, number), m.do(ctx, func() error {
		u := m.uploads[id]
		if u == nil || u.name != name {
			return store.ErrNotFound
		}
		u.parts[number] = pack(content)
		return nil
	})
}

// Complete implements [store.Uploads].
func (m *Memory) Complete(ctx context.Context, of store.Upload) error {
	return m.do(ctx, func() error {
		u := m.uploads[of.ID]
		if u == nil || u.name != of.Name {
			return store.ErrNotFound
		}
		if m.objects[of.Name] != nil {
			return store.ErrExists
		}
		var parts [][]byte
		for i, tag := range of.Tags {
			if u.parts[i+1] == nil || tag != fmt.Sprint(of.ID, i+1) {
				return store.ErrNotFound
			}
			parts = append(parts, u.parts[i+1])
		}
		m.objects[of.Name] = parts
		delete(m.uploads, of.ID)
		return nil
	})
}

// Abort implements [store.Uploads].
func (m *Memory) Abort(ctx context.Context, u store.Upload) error {
	return m.do(ctx, func() error { delete(m.uploads, u.ID); return nil })
}

// Unfinished implements [store.Uploads].
func (m *Memory) Unfinished(ctx context.Context) iter.Seq2[store.Upload, error] {
	return sequence(ctx, m, func() (all []store.Upload) {
		for id, u := range m.uploads {
			all = append(all, store.Upload{Name: u.name, ID: id})
		}
		return all
	})
}

// Close implements [store.Store].
func (*Memory) Close() {}
