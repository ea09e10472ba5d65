package sinkbuild

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/sinks"
)

// Preview shows what a configured sink would write, and lists its warnings. It asks the schema
// registry for the columns, and touches no destination.
func Preview(ctx context.Context, f *config.File, name string) (sinks.Preview, []string, error) {
	sink, err := Quiet(f, name)
	if c := f.Sinks[name]; err == nil && LacksColumns(c) {
		sink, err = (&Completer{Settings: c, Build: quiet}).Complete(ctx)
	}
	if err != nil {
		return sinks.Preview{}, nil, err
	}
	previewer, ok := sink.(sinks.Previewer)
	if !ok {
		return sinks.Preview{}, nil, fmt.Errorf("sink %s cannot show what it would write", name)
	}
	preview, err := previewer.Preview(ctx)
	return preview, warningsOf(name, sink, nil), err
}

// Warnings lists the warnings of all sinks, and asks no registry. See sinks.Warner.
func Warnings(f *config.File) []string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(f.Sinks)) {
		if sink, err := Quiet(f, name); err == nil {
			all = append(all, warningsOf(name, sink, madeUpColumns(f.Sinks[name]))...)
		}
	}
	return all
}

// warningsOf leaves out the warnings about made-up columns, whose types only the registry knows.
func warningsOf(name string, sink sinks.Sink, madeUp []sinks.Column) (all []string) {
	warner, ok := sink.(sinks.Warner)
	if !ok {
		return nil
	}
	for _, warning := range warner.Warnings() {
		about := func(c sinks.Column) bool { return strings.Contains(warning, fmt.Sprintf("column %q", c.Name)) }
		if !slices.ContainsFunc(madeUp, about) {
			all = append(all, "sinks."+name+": "+warning)
		}
	}
	return all
}
