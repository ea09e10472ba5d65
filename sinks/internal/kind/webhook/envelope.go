package webhook

import (
	"encoding/json"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks/internal/bulk"
)

const (
	recordsPlaceholder = "{records}"
	sampleEnvelope     = `'{"events": {records}}'`
)

func (s *Settings) validateEnvelope(report setting.Report) {
	text := string(s.Envelope)
	// The quotes make the result invalid if the placeholder stands in a string.
	filled := strings.Replace(text, recordsPlaceholder, `[""]`, 1)
	switch {
	case text == "":
	case strings.Count(text, recordsPlaceholder) != 1 || !json.Valid([]byte(filled)):
		report("envelope", "expected JSON in which an unquoted %s replaces exactly one value, such as %s", recordsPlaceholder, sampleEnvelope)
	case s.Format == jsonl:
		report("envelope", `cannot be used with format = "jsonl"; set format to "array" or "single"`)
	case s.Content == raw:
		report("envelope", `cannot be used with content = "raw"; set content to "json" or "record"`)
	case len(text) > int(s.MaxBytes)/2:
		report("envelope", "is larger than half of maxBytes; increase maxBytes")
	}
}

// frame is what stands around the records of a request: the envelope, and an array's brackets.
type frame struct{ before, after []byte }

func (s *Settings) frame() frame {
	oneLine := strings.NewReplacer("\r", "", "\n", "").Replace(string(s.Envelope))
	before, after, _ := strings.Cut(oneLine, recordsPlaceholder)
	if s.Format == array {
		before += "["
		after = "]" + after
	}
	return frame{[]byte(before), []byte(after)}
}

func (f frame) size() int { return len(f.before) + len(f.after) }

func (f frame) wrap(records []byte) []byte {
	if f.size() == 0 {
		return records
	}
	return slices.Concat(f.before, records, f.after)
}

// bulkOptions leaves room for the envelope. The brackets of a bare array do not count, because
// other chunks would have other keys than in version 0.4.
func (s *Settings) bulkOptions() *bulk.Options {
	options := s.Options
	if s.Envelope != "" {
		const lastSeparator = 1 // a chunk has it, and its request does not
		options.MaxBytes -= setting.Size(s.frame().size() - lastSeparator)
	}
	return &options
}
