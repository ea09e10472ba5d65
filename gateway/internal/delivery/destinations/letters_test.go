package destinations

import (
	"context"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
)

// settingsInForce is Sinks with one sink's settings.
type settingsInForce struct {
	Sinks
	now *config.Sink
}

func (s *settingsInForce) Settings(string) (*config.Sink, error) { return s.now, nil }

// An attempt that began before a resume must not park the records that are redriven after it.
func TestAReplacedMappingRefusesNothing(t *testing.T) {
	inForce := &settingsInForce{now: &config.Sink{}}
	r := &reloadable{cl: &claimer{Registry: &Registry{sinks: inForce}}}
	r.now.Store(&builtSink{settings: inForce.now, notices: new(noticeStore)})
	settled := 0
	settle := r.unlessStale(func(context.Context, []record.Refusal) error { settled++; return nil })
	one := []record.Refusal{{}}
	if err := settle(t.Context(), one); err != nil {
		t.Error(err)
	}
	inForce.now = &config.Sink{}
	if err := settle(t.Context(), nil); err != nil {
		t.Error(err)
	}
	if err := settle(t.Context(), one); err == nil || settled != 2 {
		t.Errorf("a refusal by the old mapping gave %v, after %d calls of settle", err, settled)
	}
}
