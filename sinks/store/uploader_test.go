package store_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

func TestAFileIsWholeOrAbsent(t *testing.T) {
	uploader := store.NewUploader(10)
	for _, size := range []int{0, 10, 11, 20, 95} {
		s, content := storetest.NewMemory(), strings.Repeat("abcdefg", 20)[:size]
		written := func(into store.Store, name string) *store.File {
			f := uploader.Create(t.Context(), into, name)
			_, _ = io.WriteString(f, content) // Close repeats the error
			return f
		}
		written(s, "aborted").Abort()
		must(t, written(s, "whole").Close())
		if err := written(s, "whole").Close(); !errors.Is(err, store.ErrExists) {
			t.Errorf("%d bytes: a taken name gave %v", size, err)
		}
		failing := instead(s, storetest.Part, func(context.Context, func(context.Context) error) error { return sinktest.ErrInjected })
		if size > 10 && !errors.Is(written(failing, "broken").Close(), sinktest.ErrInjected) {
			t.Errorf("%d bytes: a failed part gave no error", size)
		}
		if got, left := storetest.Objects(t, s), storetest.Uploads(t, s); len(got) != 1 || string(got["whole"]) != content || len(left) > 0 {
			t.Errorf("%d bytes: the store has %q and the uploads %v", size, got, left)
		}
	}
}
