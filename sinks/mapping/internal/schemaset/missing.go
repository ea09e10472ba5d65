package schemaset

import (
	"context"
	"errors"
	"fmt"

	"forebay/sinks/registry"
)

// Missing is the [sinks.Missing] of a mapping. It fails the delivery attempt without refusing the
// record.
type Missing struct {
	what  string
	fetch func(context.Context) error
}

func (m *Missing) Error() string { return m.what }

// Fetch fetches the missing schema.
func (m *Missing) Fetch(ctx context.Context) error { return m.fetch(ctx) }

// Unresolvable returns a Missing that no fetch can resolve, because an operator has to intervene.
func Unresolvable(err error) *Missing {
	return &Missing{err.Error(), func(context.Context) error { return err }}
}

// Unfetched returns a Missing that fetches a schema from the registry.
func Unfetched(id registry.Ref, fetch func(context.Context) error) *Missing {
	return &Missing{fmt.Sprintf("schema ID %v has not been fetched yet", id), func(ctx context.Context) error {
		err := fetch(ctx)
		if errors.Is(err, registry.ErrUnknown) {
			return fmt.Errorf("%w: check that the producers use this registry and context, and that the registry is not missing any schemas. "+
				`If the record itself is invalid, add "%v" to mapping.refuseIDs and reload the configuration`, err, id)
		}
		return err
	}}
}
