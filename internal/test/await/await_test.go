package await

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

type verdict struct{ failure string }

func (*verdict) Helper() {}

func (v *verdict) Fatalf(format string, args ...any) { v.failure = fmt.Sprintf(format, args...) }

func TestAWaitEndsWithItsConditionOrItsDeadline(t *testing.T) {
	for takes, want := range map[time.Duration]string{
		0: "", time.Second: "", Patience: "", Patience + time.Second: "waited 3m0s in vain: the server\nrefused",
	} {
		synctest.Test(t, func(t *testing.T) {
			var got verdict
			began := time.Now()
			Success(&got, "the server", func() error {
				if time.Since(began) < takes {
					return errors.New("refused")
				}
				return nil
			})
			if late := time.Since(began) - min(takes, Patience); got.failure != want || late < 0 || late > lastPause {
				t.Errorf("a condition after %s: ended %s late with %q, want %q", takes, late, got.failure, want)
			}
		})
	}
}
