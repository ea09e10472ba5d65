package store_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"forebay/sinks/format"
	"forebay/sinks/store"
	"forebay/sinks/store/storetest"
)

func TestAMissingContainerIsNotCalledABucket(t *testing.T) {
	s := storetest.Hooked{Store: storetest.NewMemory(), Hook: func(context.Context, string, func(context.Context) error) error {
		return &store.NoBucketError{Noun: "container"}
	}}
	for next, want := range map[uint64]string{1: ": create it", 2: ", although the sink has delivered"} {
		err := storetest.NewSink(t, s, format.Config{}).Open(t.Context(), identity(1, next))
		if !strings.Contains(fmt.Sprint(err), "the container does not exist"+want) {
			t.Errorf("at batch %d it says %v", next, err)
		}
	}
}
