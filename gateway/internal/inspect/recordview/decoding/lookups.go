package decoding

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	// lookupWait limits the wait for one schema.
	lookupWait = 3 * time.Second
	// failureLife is how long a failed lookup is not repeated.
	failureLife = 10 * time.Second
	// maxFailures is the number of recent failures at which all lookups are suspended, because binary
	// data can look like any number of schema IDs.
	maxFailures = 5
)

// lookups remembers the recent failures of one registry, so that a list of records waits for a
// failing registry once, instead of once for each record. It is safe for concurrent use.
type lookups struct {
	mu       sync.Mutex
	failures []failure
}

type failure struct {
	schema   string
	err      error
	at       time.Time
	timedOut bool
}

// fetch looks a schema up, unless that has failed recently. Any text may identify the schema.
func (l *lookups) fetch(ctx context.Context, schema string, lookUp func(context.Context) error) error {
	if err := l.recentFailure(schema); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	err := lookUp(limited)
	if err == nil || ctx.Err() != nil {
		return err
	}
	timedOut := limited.Err() != nil
	if timedOut {
		err = fmt.Errorf("the schema registry did not respond within %v", lookupWait)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failures = append(l.failures, failure{schema: schema, err: err, at: time.Now(), timedOut: timedOut})
	return err
}

func (l *lookups) recentFailure(schema string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failures = slices.DeleteFunc(l.failures, func(f failure) bool { return time.Since(f.at) > failureLife })
	for _, f := range l.failures {
		if f.schema == schema || f.timedOut {
			return f.err
		}
	}
	if len(l.failures) >= maxFailures {
		return fmt.Errorf("its schema was not looked up, because the last %d lookups failed: %w", maxFailures, l.failures[0].err)
	}
	return nil
}
