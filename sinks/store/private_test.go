package store_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks/sinktest"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

func TestOnlyANamelessErrorOfAFileIsPublic(t *testing.T) {
	t.Parallel()
	said := errors.New("what the store says")
	for failure, public := range map[error]bool{said: false, &store.NamelessError{Err: said}: true} {
		failing := instead(storetest.NewMemory(), storetest.Part, func(context.Context, func(context.Context) error) error {
			return failure
		})
		err := opened(t, failing, storetest.Split(), 1, 1).Deliver(t.Context(), batch(1, 1), sinktest.Accept)
		if !errors.Is(err, said) || strings.Contains(record.Redact(err.Error()), said.Error()) != public {
			t.Errorf("%T: got %v, want public = %v", failure, err, public)
		}
	}
}
