package receiver

import (
	"fmt"
	"io"
	"testing"

	"github.com/IBM/sarama"
)

func TestAKafkaErrorStartsWithItsName(t *testing.T) {
	for _, c := range []struct {
		err    error
		prefix string
	}{
		{fmt.Errorf("committing: %w", sarama.ErrNotCoordinatorForConsumer), "NOT_COORDINATOR: "},
		{sarama.KError(9999), ""}, // an unknown code must not be named UNKNOWN_SERVER_ERROR
		{io.EOF, ""},
	} {
		if got, want := withErrorName(c.err), c.prefix+c.err.Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
