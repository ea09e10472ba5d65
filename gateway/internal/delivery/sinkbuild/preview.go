package sinkbuild

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// Preview shows what a configured sink would write, and lists its warnings. It asks the schema
// registry for the columns, and touches no destination.
func Preview(ctx context.Context, f *config.File, name string) (sinks.Preview, []string, error) {
	sink, preview, err := PreviewOf(ctx, f.Sinks[name])
	if errors.Is(err, errNoPreview) {
		err = fmt.Errorf("sink %s %w", name, err)
	}
	if err != nil {
		return sinks.Preview{}, nil, err
	}
	return preview, append(mappingWarnings(name, f.Sinks[name]), warningsOf(name, sink, nil)...), nil
}

var errNoPreview = errors.New("does not support previewing its output")

// PreviewOf is Preview for settings that need not be those of a file.
func PreviewOf(ctx context.Context, c config.Sink) (*Sink, sinks.Preview, error) {
	sink, err := Whole(ctx, c)
	if err != nil {
		return nil, sinks.Preview{}, err
	}
	if sink.Diagnostics.Previewer == nil {
		return nil, sinks.Preview{}, errNoPreview
	}
	preview, err := sink.Diagnostics.Previewer.Preview(ctx)
	return sink, preview, err
}

// Whole builds a quiet sink that is no stand-in. It may ask the schema registry.
func Whole(ctx context.Context, c config.Sink) (*Sink, error) {
	if LacksColumns(c) {
		return (&Completer{Settings: c, Build: quiet}).Complete(ctx)
	}
	return quiet(c)
}

// WholeMapper is [Mapper] with the columns from the schema registry, if the mapping has those.
func WholeMapper(ctx context.Context, c config.Sink) (sinks.Mapper, error) {
	if !LacksColumns(c) {
		return Mapper(c.Mapping)
	}
	program, err := mapping.Compile(*c.Mapping)
	if err != nil {
		return nil, err
	}
	return program.WithSchema(ctx)
}

// Warnings lists the warnings of all sinks, and asks no registry. See sinks.Warner.
func Warnings(f *config.File) []string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(f.Sinks)) {
		if sink, err := Quiet(f, name); err == nil {
			all = append(all, mappingWarnings(name, f.Sinks[name])...)
			all = append(all, warningsOf(name, sink, madeUpColumns(f.Sinks[name]))...)
		}
	}
	return all
}

func mappingWarnings(name string, c config.Sink) (all []string) {
	mapper, err := Mapper(c.Mapping)
	if warner, ok := mapper.(sinks.Warner); ok && err == nil {
		for _, warning := range warner.Warnings() {
			all = append(all, "sinks."+name+".mapping: "+warning)
		}
	}
	if warning := TombstoneWarning(c); warning != "" {
		all = append(all, "sinks."+name+".mapping: "+warning)
	}
	return all
}

// WhyLeftOut names the ways in which a mapping gives no row for a record.
func WhyLeftOut(m *sinks.Mapping) string {
	var ways []string
	if m == nil || m.When != "" {
		ways = append(ways, "mapping.when is false")
	}
	if m != nil && m.Each != "" {
		ways = append(ways, "mapping.each returns an empty list")
	}
	if m != nil && m.Unwrap != "" {
		ways = append(ways, "mapping.unwrap finds no row")
	}
	return strings.Join(ways, ", or ")
}

func warningsOf(name string, sink *Sink, madeUp []sinks.Column) (all []string) {
	for _, warning := range sink.Diagnostics.Warnings(madeUp) {
		all = append(all, "sinks."+name+": "+warning)
	}
	return all
}
