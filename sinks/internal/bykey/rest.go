package bykey

import (
	"errors"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/rest"
)

// ErrStoredRest is the reason to refuse a record after [RestMerger.Merge] has failed.
var ErrStoredRest = errors.New("the value in the stored row is not a JSON object: set it to NULL")

// RestMerger builds the rest column of a partial update, for one goroutine.
type RestMerger struct {
	rest.Builder
	scanner jsonscan.Scanner
	members []typed.Field
}

// Merge builds the stored members that a patch does not name, and then those of its own that are
// not null. Either object may be empty.
func (m *RestMerger) Merge(stored, patch []byte) (err error) {
	m.scanner.Reset()
	m.members = m.members[:0]
	if len(stored) > 0 {
		m.members, err = m.scanner.Object(m.members, stored)
	}
	old := len(m.members)
	if err == nil && len(patch) > 0 {
		m.members, err = m.scanner.Object(m.members, patch)
	}
	named := map[string]bool{}
	for i := old; i < len(m.members) && old > 0; i++ {
		named[string(m.members[i].Name)] = true
	}
	for i := 0; i < len(m.members) && err == nil; i++ {
		if f := &m.members[i]; !f.IsNil() && (i >= old || !named[string(f.Name)]) {
			err = m.Add(f.Name, &f.Value)
		}
	}
	return err
}
