// Package metrics registers Prometheus collectors, and reduces the number of series in a scrape.
// Each package declares its own metrics. Both ways of registering a collector accept a nil
// Registerer, in which case nothing is exported.
package metrics

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// Register registers all collectors or none. It is for metrics that end with their owner:
// after unregister, another owner may register the same names.
func Register(reg prometheus.Registerer, all ...prometheus.Collector) (unregister func(), err error) {
	if reg == nil {
		return func() {}, nil
	}
	var done []prometheus.Collector
	unregister = func() {
		for _, c := range done {
			reg.Unregister(c)
		}
	}
	for _, c := range all {
		if err := reg.Register(c); err != nil {
			unregister()
			return nil, err
		}
		done = append(done, c)
	}
	return unregister, nil
}

// Shared registers metrics that outlive their owner, such as the counters of a leader's term.
type Shared struct {
	Registerer prometheus.Registerer
	errs       []error
}

// Share registers c. If an equal collector is registered already, it returns that one,
// so counters go on from term to term. Errors are kept for [Shared.Err].
func Share[C prometheus.Collector](s *Shared, c C) C {
	if s.Registerer == nil {
		return c
	}
	err := s.Registerer.Register(c)
	if twice, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
		if existing, ok := twice.ExistingCollector.(C); ok {
			return existing
		}
	}
	if err != nil {
		s.errs = append(s.errs, err)
	}
	return c
}

// Err joins the errors of all calls of [Share].
func (s *Shared) Err() error { return errors.Join(s.errs...) }
