package advice_test

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"forebay/internal/base/advice"
)

type damageError struct{}

func (damageError) Summary() string { return "damaged" }
func (damageError) Error() string   { return "damaged; repair it" }

func TestSummary(t *testing.T) {
	damage := damageError{}
	opening := func(err error) error { return advice.While(err, "opening lane %d", 2) }
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"bare":            {damage, "damaged"},
		"two contexts":    {opening(advice.While(damage, "reading")), "opening lane 2: reading: damaged"},
		"text after it":   {opening(fmt.Errorf("%w (and 2 more)", damage)), "opening lane 2: damaged"},
		"joined first":    {errors.Join(opening(damage), io.EOF), "opening lane 2: damaged"},
		"joined last":     {errors.Join(io.EOF, opening(damage)), "EOF\nopening lane 2: damaged"},
		"another wrapper": {fmt.Errorf("starting: %w", opening(damage)), "opening lane 2: damaged"},
		"no advice":       {fmt.Errorf("starting: %w", opening(io.EOF)), "starting: opening lane 2: EOF"},
	} {
		if got := advice.Summary(c.err); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWhileWrapsLikeErrorf(t *testing.T) {
	err := advice.While(io.EOF, "reading %s", "100%")
	if err.Error() != "reading 100%: EOF" || !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}
