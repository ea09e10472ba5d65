package storetest

import (
	"context"
	"iter"
	"strings"

	"forebay/sinks/store"
)

// Names of the calls that a [Hook] sees.
const (
	Begin       = "begin"
	Part        = "part"
	List        = "list"
	PutManifest = "put the manifest"
	Put         = "put"
	Complete    = "complete"
	Other       = "other"
)

// Hook stands between a sink and its store. It may run do at once, later, twice or never.
type Hook func(ctx context.Context, call string, do func(context.Context) error) error

// Hooked passes each call of a store through a hook.
type Hooked struct {
	store.Store
	Hook Hook
}

// PutIfAbsent implements [store.Objects].
func (h Hooked) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	call := Put
	if strings.Contains(name, "_manifest-") {
		call = PutManifest
	}
	return h.Hook(ctx, call, func(ctx context.Context) error { return h.Store.PutIfAbsent(ctx, name, content) })
}

// Get implements [store.Objects].
func (h Hooked) Get(ctx context.Context, name string) (content []byte, err error) {
	err = h.Hook(ctx, Other, func(ctx context.Context) (err error) {
		content, err = h.Store.Get(ctx, name)
		return err
	})
	return content, err
}

// hooked gathers a whole sequence within one call of the hook.
func hooked[T any](ctx context.Context, h Hooked, call string, inner iter.Seq2[T, error]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var items []T
		err := h.Hook(ctx, call, func(context.Context) error {
			for item, err := range inner {
				if err != nil {
					return err
				}
				items = append(items, item)
			}
			return nil
		})
		if err != nil {
			yield(*new(T), err)
			return
		}
		for _, item := range items {
			if !yield(item, nil) {
				return
			}
		}
	}
}

// List implements [store.Objects].
func (h Hooked) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return hooked(ctx, h, List, h.Store.List(ctx, prefix))
}

// Unfinished implements [store.Uploads].
func (h Hooked) Unfinished(ctx context.Context) iter.Seq2[store.Upload, error] {
	return hooked(ctx, h, Other, h.Store.Unfinished(ctx))
}

// Delete implements [store.Objects].
func (h Hooked) Delete(ctx context.Context, name string) error {
	return h.Hook(ctx, Other, func(ctx context.Context) error { return h.Store.Delete(ctx, name) })
}

// Begin implements [store.Uploads].
func (h Hooked) Begin(ctx context.Context, name string) (id string, err error) {
	err = h.Hook(ctx, Begin, func(ctx context.Context) (err error) {
		id, err = h.Store.Begin(ctx, name)
		return err
	})
	return id, err
}

// PutPart implements [store.Uploads].
func (h Hooked) PutPart(ctx context.Context, name, id string, number int, content []byte) (tag string, err error) {
	err = h.Hook(ctx, Part, func(ctx context.Context) (err error) {
		tag, err = h.Store.PutPart(ctx, name, id, number, content)
		return err
	})
	return tag, err
}

// PutLastPart implements [store.Sequential], for any store.
func (h Hooked) PutLastPart(ctx context.Context, name, id string, number int, content []byte) (tag string, err error) {
	sequential, ok := h.Store.(store.Sequential)
	if !ok {
		return h.PutPart(ctx, name, id, number, content)
	}
	err = h.Hook(ctx, Part, func(ctx context.Context) (err error) {
		tag, err = sequential.PutLastPart(ctx, name, id, number, content)
		return err
	})
	return tag, err
}

// Complete implements [store.Uploads].
func (h Hooked) Complete(ctx context.Context, u store.Upload) error {
	return h.Hook(ctx, Complete, func(ctx context.Context) error { return h.Store.Complete(ctx, u) })
}

// Abort implements [store.Uploads].
func (h Hooked) Abort(ctx context.Context, u store.Upload) error {
	return h.Hook(ctx, Other, func(ctx context.Context) error { return h.Store.Abort(ctx, u) })
}
