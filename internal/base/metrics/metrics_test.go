package metrics

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
}

func TestRegisterTakesAllOrNone(t *testing.T) {
	reg := prometheus.NewRegistry()
	unregister, err := Register(reg, counter("b", "b"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Register(reg, counter("a", "a"), counter("b", "b")); err == nil {
		t.Fatal("b was registered twice")
	}
	unregister()
	if _, err := Register(reg, counter("a", "a"), counter("b", "b")); err != nil {
		t.Fatalf("a name stayed registered: %v", err)
	}
}

func TestShareReturnsWhatIsThere(t *testing.T) {
	s := &Shared{Registerer: prometheus.NewRegistry()}
	first := Share(s, counter("a", "a"))
	if second := Share(s, counter("a", "a")); second != first || s.Err() != nil {
		t.Errorf("the second owner has a counter of its own; error %v", s.Err())
	}
	Share(s, counter("a", "another help"))
	if s.Err() == nil {
		t.Error("a conflict was not reported")
	}
}
