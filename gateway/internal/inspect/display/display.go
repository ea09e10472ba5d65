// Package display formats sizes, times, offsets and counts for the output of commands, so that every
// command prints them in the same way. Scripts may parse these formats, so they must not change.
//
// An unknown value is formatted as "", which a table prints as "-".
package display

import (
	"cmp"
	"fmt"
	"time"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

// Bytes formats a size with a binary unit, such as "512 B" or "1.5 MiB".
func Bytes(n int64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"}
	value := float64(n)
	unit := 0
	for value >= 1024 && unit < len(units)-1 {
		value /= 1024
		unit++
	}
	if unit == 0 {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", value, units[unit])
}

// Time formats a time in UTC, with milliseconds. A nil or zero time is unknown.
func Time(t *time.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}

// TimeCell returns a table cell for a time in UTC. The short form is the time of day, or the date if
// the time is so far from now that the day would be ambiguous.
func TimeCell(screen terminal.Screen, at *time.Time) terminal.Brief {
	full := Time(at)
	switch {
	case full == "":
		return terminal.Brief{}
	case screen.Now.Sub(*at).Abs() < 20*time.Hour:
		return terminal.Brief{Full: full, Short: at.UTC().Format("15:04:05Z")}
	}
	return terminal.Brief{Full: full, Short: at.UTC().Format("2006-01-02")}
}

// Batch formats a batch ID for a table. A terminal shows it without leading zeros, while a pipe receives
// the padded form.
func Batch(screen terminal.Screen, id string) string { return Wording(screen, id, api.ShortBatch(id)) }

// BatchCell is like [Batch], for a grid. The short form never has leading zeros.
func BatchCell(screen terminal.Screen, id string) terminal.Brief {
	return terminal.Brief{Full: Batch(screen, id), Short: api.ShortBatch(id)}
}

// Wording chooses between the released text of a table, which scripts may match, and the text for people.
func Wording(screen terminal.Screen, piped, onTerminal string) string {
	if screen.Terminal {
		return onTerminal
	}
	return piped
}

// Offset formats an offset, a lag or a partition number. A negative value is unknown.
func Offset(offset int64) string {
	if offset < 0 {
		return ""
	}
	return fmt.Sprint(offset)
}

// Count formats a number with its noun, such as "1 node" or "3 nodes".
func Count(n int, noun string) string {
	if n != 1 {
		noun = cmp.Or(irregularPlurals[noun], noun+"s")
	}
	return fmt.Sprintf("%d %s", n, noun)
}

var irregularPlurals = map[string]string{"batch": "batches", "entry": "entries"}
