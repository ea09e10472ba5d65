package byname

import (
	"slices"

	"forebay/internal/notice"
	"forebay/internal/typed"
)

// SplitWatch checks the splits of one table against the records of one batch. Two spellings that
// occur in the same record are different fields, so only a record with just the second spelling is
// a problem.
type SplitWatch struct {
	splits []Split
	// alone and together say, for each split, whether a record had the second spelling without and
	// with the first.
	alone, together []bool
}

// WatchSplits returns the watch for a new batch. Without splits, the watch costs nothing.
func WatchSplits(splits []Split) *SplitWatch {
	return &SplitWatch{splits: splits, alone: make([]bool, len(splits)), together: make([]bool, len(splits))}
}

// Note examines all fields of one record.
func (w *SplitWatch) Note(fields []typed.Field) {
	for i, split := range w.splits {
		if w.together[i] || !slices.ContainsFunc(fields, func(f typed.Field) bool { return string(f.Name) == split.Second.Field }) {
			continue
		}
		w.together[i] = slices.ContainsFunc(fields, func(f typed.Field) bool { return w.fillsFirst(split, f.Name) })
		w.alone[i] = !w.together[i]
	}
}

// fillsFirst reports whether a field goes into the first column of a split.
func (w *SplitWatch) fillsFirst(split Split, name []byte) bool {
	if split.First.Field != "" {
		return string(name) == split.First.Field
	}
	hasOwnColumn := slices.ContainsFunc(w.splits, func(other Split) bool { return string(name) == other.Second.Field })
	return !hasOwnColumn && SameField(string(name), split.First.Column)
}

// Judge refutes the warning about each split whose spellings have occurred together, and returns the
// splits of which the sink must warn.
func (w *SplitWatch) Judge(set *notice.Set, table string) (suspect []Split) {
	for i, split := range w.splits {
		if w.together[i] {
			warning := split.Warning(table)
			set.Refute(warning.Code, warning.Subject)
		} else if w.alone[i] {
			suspect = append(suspect, split)
		}
	}
	return suspect
}
