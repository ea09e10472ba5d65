package record

import (
	"regexp"
	"strings"
	"sync"
)

// Release 0.2 marks no quotes. Its reasons stay in logs, and its nodes report errors during an
// upgrade. This file finds the quotes in such text. Unknown text counts as one quote.

// storedMarked starts every stored reason whose quotes are marked. It is an empty quote, so Reveal
// removes it. A mark later in the text proves nothing, because 0.2 may have copied it from a
// record.
const storedMarked = privateOpen + privateClose

// StoredReason converts a reason with marked quotes to the form that the log stores.
func StoredReason(reason string) string { return storedMarked + reason }

// MarkedReason returns a stored reason with its quotes marked, whichever release stored it.
func MarkedReason(stored string) string {
	if reason, ok := strings.CutPrefix(stored, storedMarked); ok {
		return reason
	}
	reason, _ := markOldReason(stored)
	return reason
}

// Parts of the patterns below: a Go string literal, a number, and the name of a type.
const (
	oldText   = `"(?:[^"\\]|\\.)*"`
	oldNumber = `[-+.\dA-Za-z]+`
	oldType   = `[\w .*\[\]{}<>]+`
	oldBytes  = `(?:not valid UTF-8(?: at byte \d+)?|not a JSON document(?:: byte \d+)?)`
)

var (
	// oldPlace and oldPosition say where in the configuration a record was refused.
	oldPlace    = regexp.MustCompile(`^(?:mapping )?(?:when|topic|key|value|key of header \d+|column ` + oldText + `): `)
	oldPosition = regexp.MustCompile(`^ \(at character \d+\)$`)
	// oldReasons match the texts of 0.2 between place and position. Each group is a quote.
	oldReasons = anchored(
		`(?:int|float|fromBase64)\((`+oldText+`…?|`+oldNumber+`)\): `+
			`(?:does not fit 64 bits|not a whole number|not a finite number|not standard base64)`,
		`(?:index|slice bounds) out of range: (-?\d+) \(array length is \d+\)`,
		oldBytes+`|nil, which raw lines cannot tell from empty`,
		`value of header \d+ \((`+oldText+`)\): `+oldBytes,
		`parseTime\((`+oldText+`…?)\): not a time written as ([^;]*)`,
		`json\(…\): (?:not valid UTF-8|[^"]* at byte \d+)`,
		`toJSON\(…\): (?:nested too deep|(`+oldNumber+`) is no number of JSON|cannot write `+oldType+`|not valid UTF-8; use toBase64\(…\))`,
		`(?:\w+\(…\) |keys\(…\) and values\(…\) )?wants? `+oldType+` and got `+oldType+`(?:; use toJSON\(…\))?`,
		`string\(nil\): use x \?\? "…" to say what nil becomes`,
		`repeat\(…, (-\d+)\): less than 0 times`,
		`gives (`+oldNumber+`), which no column holds`,
		`gives `+oldType+`(?:; use toJSON\(…\) or take one element|, want text or nil; use string\(…\) or toJSON\(…\))`,
		`(`+oldText+`…?) does not fit 64 bits; use string\(…\) to keep its digits`,
		`(-?\d+ . -?\d+) does not fit 64 bits`,
		`cannot do `+oldType+` . `+oldType+`|cannot look for something in `+oldType+`|`+oldType+` in a map: keys are text`,
		`cannot fetch (.*) from (?:<nil>|string|int|float64|bool)`,
		`(?:runtime error: )?integer divide by zero`,
		`the mapping asks for too much for one record(?:: more than \d+ elements)?`,
		`column `+oldText+` (?:is part of the key and has no value|takes text and this is not valid UTF-8: declare it BLOB in types)`,
		`a header is not valid UTF-8, and the column headers is JSON`,
		`(?:NOT NULL|UNIQUE|CHECK|FOREIGN KEY) constraint failed[^;]*|cannot store \w+ value in \w+ column [^;]*`,
		`datatype mismatch|integer overflow|malformed JSON|string or blob too big`,
		`left out for sink \S+, as it was named before`,
	)
)

// anchored compiles patterns that must match a whole text. It does so at first use, because most
// commands never need them.
func anchored(patterns ...string) func() []*regexp.Regexp {
	return sync.OnceValue(func() []*regexp.Regexp {
		compiled := make([]*regexp.Regexp, len(patterns))
		for i, p := range patterns {
			compiled[i] = regexp.MustCompile(`^(?:` + p + `)$`)
		}
		return compiled
	})
}

// markOldReason marks the quotes in a reason of 0.2, and reports whether it knows the wording.
func markOldReason(reason string) (marked string, known bool) {
	place, position := oldPlace.FindString(reason), ""
	reason = reason[len(place):]
	if at := strings.LastIndex(reason, " (at "); at >= 0 && oldPosition.MatchString(reason[at:]) {
		reason, position = reason[:at], reason[at:]
	}
	for _, pattern := range oldReasons() {
		groups := pattern.FindStringSubmatchIndex(reason)
		if groups == nil {
			continue
		}
		marked, done := place, 0
		for i := 2; i < len(groups); i += 2 {
			if groups[i] >= 0 {
				marked += reason[done:groups[i]] + Private(reason[groups[i]:groups[i+1]])
				done = groups[i+1]
			}
		}
		return marked + reason[done:] + position, true
	}
	return place + Private(reason) + position, false
}

var (
	// oldRefusal matches the text before the reason in a sink's error.
	oldRefusal = regexp.MustCompile(` was refused: | in one batch, the last \S+ offset \d+: | code panicked: `)
	// oldSequel matches the text that may follow the reason.
	oldSequel = regexp.MustCompile(`(?s)(?: \(and \d+ more\))?(?:; it could not be left out: .*)?$`)
)

// MarkOldError marks the quotes in a sink's error that comes from a node of 0.2.
func MarkOldError(text string) string {
	lead := oldRefusal.FindStringIndex(text)
	if lead == nil {
		return text
	}
	before, reason := text[:lead[1]], text[lead[1]:]
	// After an unknown reason, text that looks like a sequel may be part of the record.
	end := oldSequel.FindStringIndex(reason)[0]
	if marked, known := markOldReason(reason[:end]); known {
		return before + marked + reason[end:]
	}
	marked, _ := markOldReason(reason)
	return before + marked
}
