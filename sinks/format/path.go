package format

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks"
	"forebay/sinks/partition"
)

// pathColumns lists the columns that name folders.
func (l Layout) pathColumns() []string {
	names := partition.NamedColumns(l.Path)
	if l.TimeColumn != "" {
		names = append(names, l.TimeColumn)
	}
	return names
}

func (f *Format) preparePath() error {
	l, columns := &f.cfg.Layout, sinks.Columns(f.cfg.Mapper)
	errs := []error{l.prepareLimit()}
	zone, err := partition.Zone(l.TimeZone)
	if err != nil {
		errs = append(errs, badKey("timeZone", "%w", err))
	}
	if l.Path != "" {
		if f.path, err = partition.Parse(l.Path, columns, zone); err != nil {
			return errors.Join(append(errs, badKey("path", "%w", err))...)
		}
		if f.cfg.EscapeTrailingDots {
			f.path = f.path.EscapingTrailingDots()
		}
	}
	const noTime = `has no effect unless path contains a time placeholder, as in "dt={day}": remove it`
	switch timed := f.path != nil && f.path.UsesTime(); {
	case !timed && l.TimeColumn != "":
		errs = append(errs, badKey("timeColumn", noTime))
	case !timed && l.TimeZone != "":
		errs = append(errs, badKey("timeZone", noTime+", or use {day} together with timeColumn to partition by the time in a field"))
	case l.TimeColumn != "":
		if f.path, err = f.path.TimeFrom(l.TimeColumn, columns); err != nil {
			errs = append(errs, badKey("timeColumn", "%w", err))
		}
	}
	return errors.Join(errs...)
}

func (l *Layout) prepareLimit() error {
	const noPath = "has no effect without path: remove it"
	var errs []error
	if l.Path == "" && l.MaxPartitions != 0 {
		errs = append(errs, badKey("maxPartitions", noPath))
	}
	if l.MaxPartitions = cmp.Or(l.MaxPartitions, mostPartitions); l.MaxPartitions < 1 || l.MaxPartitions > mostPartitions {
		errs = append(errs, badKey("maxPartitions", "must be between 1 and %[2]d, not %[1]d", l.MaxPartitions, mostPartitions))
	}
	switch {
	case l.Overflow == "":
	case l.Overflow != OverflowDefault && l.Overflow != OverflowRefuse:
		errs = append(errs, badKey("overflow", `must be "default" or "refuse", not %q`, l.Overflow))
	case l.Path == "":
		errs = append(errs, badKey("overflow", noPath))
	}
	return errors.Join(errs...)
}

// folderNames lists the NAME of each folder NAME=… of the path.
func (l Layout) folderNames() (names []string) {
	for folder := range strings.SplitSeq(l.Path, "/") {
		if name, _, named := strings.Cut(folder, "="); named {
			names = append(names, name)
		}
	}
	return names
}

// folderClashes warns of each folder NAME=… that has the name of a column in the files.
// Spark and DuckDB ignore the case of names.
func (f *Format) folderClashes() (warnings []string) {
	columns := sinks.Columns(f.cfg.Mapper)
	if len(columns) == 0 && f.following == nil {
		columns = recordColumns
	}
	for folder := range strings.SplitSeq(f.cfg.Layout.Path, "/") {
		name, _, named := strings.Cut(folder, "=")
		if named && slices.ContainsFunc(columns, func(column string) bool { return strings.EqualFold(column, name) }) {
			warnings = append(warnings, fmt.Sprintf("%q is the name of both a folder in path and a column in the files, so pandas may fail to read the files, "+
				"and other readers hide the column: use %q in the path of a new destination", name, "by_"+folder))
		}
	}
	return warnings
}
