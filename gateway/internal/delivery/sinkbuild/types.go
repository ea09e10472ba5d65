package sinkbuild

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"forebay/gateway/internal/config"
)

// registryWait bounds the wait for schemas, because a warning must not hold up a reload.
const registryWait = 2 * time.Second

// ChangedTypes warns of each column whose new files would have another type than the old ones.
func ChangedTypes(ctx context.Context, from, to *config.File) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, registryWait)
	defer cancel()
	for _, name := range slices.Sorted(maps.Keys(to.Sinks)) {
		before, had := from.Sinks[name]
		after := to.Sinks[name]
		if !had || (reflect.DeepEqual(before.Mapping, after.Mapping) && reflect.DeepEqual(before.Tables, after.Tables)) {
			continue
		}
		was, is := storedTypes(ctx, before), storedTypes(ctx, after)
		for _, column := range slices.Sorted(maps.Keys(is)) {
			if old, ok := was[column]; ok && old != is[column] {
				warnings = append(warnings, fmt.Sprintf("sinks.%s: the type of column %q changes from %s to %s, and readers may fail on a folder that contains files with both types; "+
					"rename the column, or write the new type with a new sink", name, column, old, is[column]))
			}
		}
	}
	return warnings
}

func storedTypes(ctx context.Context, c config.Sink) map[string]string {
	_, preview, err := PreviewOf(ctx, c)
	if err == nil && preview.Close != nil {
		preview.Close()
	}
	return preview.Types
}
