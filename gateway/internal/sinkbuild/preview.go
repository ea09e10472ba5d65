package sinkbuild

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/sinks"
)

// Preview shows what a configured sink would write. It touches no destination.
func Preview(ctx context.Context, f *config.File, name string) (sinks.Preview, error) {
	sink, err := Quiet(f, name)
	if err != nil {
		return sinks.Preview{}, err
	}
	previewer, ok := sink.(sinks.Previewer)
	if !ok {
		return sinks.Preview{}, fmt.Errorf("sink %s cannot show what it would write", name)
	}
	return previewer.Preview(ctx)
}

// Warnings lists the warnings of the named sinks, or of all sinks. See sinks.Warner.
func Warnings(f *config.File, names ...string) []string {
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(f.Sinks))
	}
	var all []string
	for _, name := range names {
		sink, err := Quiet(f, name)
		if warner, ok := sink.(sinks.Warner); ok && err == nil {
			for _, warning := range warner.Warnings() {
				all = append(all, "sinks."+name+": "+warning)
			}
		}
	}
	return all
}
