package destinations

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// Mapped says from which batch on a sink has used a mapping, in one lane.
type Mapped struct {
	Checksum uint32 `json:"sum"`
	From     uint64 `json:"from"`
	// At is when the sink was first opened with it, in Unix milliseconds. It is 0 for the first
	// mapping that the log has heard of.
	At int64 `json:"at,omitempty"`
	// Filter is a checksum of the part that decides which records produce rows. It is 0 if it is unknown.
	Filter uint32 `json:"filter,omitempty"`
}

// maxMapped bounds a sink's list of mappings. The newest are kept.
const maxMapped = 50

// MappingsOf lists the mappings that a sink has used, oldest first.
func MappingsOf(l positions.Values, sink string) []Mapped {
	h, _ := holdersOf(l, sink)
	return h.Mappings
}

// Is tells whether a sink's settings have this mapping.
func (m Mapped) Is(c *config.Sink) bool { return m.Checksum == checksumOf(c) }

// FiltersLike reports whether a sink's settings are known to select the same records as this mapping.
func (m Mapped) FiltersLike(c *config.Sink) bool { return m.Is(c) || m.Filter == filterChecksumOf(c) }

// filterChecksumOf covers when and each, and the settings that decide what those expressions read.
func filterChecksumOf(c *config.Sink) uint32 {
	m := cmp.Or(c.Mapping, &sinks.Mapping{})
	text := fmt.Appendf(nil, "%q", [...]string{m.When, m.Each, m.Fields, m.Unwrap, m.Nils, m.TimeZone})
	if m.When != "" || m.Each != "" {
		text = append(text, dialectOf(m)...)
	}
	return crc32.ChecksumIEEE(text)
}

// dialectOf spells the settings that decide which values a schema gives, unless they have their defaults.
func dialectOf(m *sinks.Mapping) (text []byte) {
	for _, s := range []struct{ key, value, standard string }{
		{"unions", m.Unions, "plain"}, {"logicalTypes", m.LogicalTypes, "all"}, {"matchFields", m.MatchFields, "history"},
	} {
		if s.value != "" && s.value != s.standard {
			text = fmt.Appendf(text, "%s%q", s.key, s.value)
		}
	}
	return text
}

// checksumOf covers the settings that decide a sink's values. It names each, so that a key of a
// later version does not look like a change.
func checksumOf(c *config.Sink) uint32 {
	m := cmp.Or(c.Mapping, &sinks.Mapping{})
	text := fmt.Appendf(nil, "%q%q", m.When, m.Value)
	for _, column := range m.Columns {
		text = fmt.Appendf(text, "%q%q", column.Name, column.Value)
		if column.Type != "" || column.Unit != "" {
			text = fmt.Appendf(text, "as%q%q", column.Type, column.Unit)
		}
	}
	if newer := [...]string{m.Fields, m.Unwrap, m.Each, m.Nils, m.TimeZone}; cmp.Or(newer[:]...) != "" {
		text = fmt.Appendf(text, "%q", newer)
	}
	documents := m.JSONText == "document" // "string" stores the same values as the default
	if conventions := [...]string{m.TimeOffsets, m.Fractions, m.RecordKey}; documents || cmp.Or(conventions[:]...) != "" {
		text = fmt.Appendf(text, "conventions%q%t", conventions, documents)
	}
	if m.Rest != "" {
		text = fmt.Appendf(text, "rest%q", m.Rest)
	}
	if s := m.Schema; s != nil {
		text = fmt.Appendf(text, "%q%d%q%q", s.Subject, s.Version, s.Message, s.Exclude)
	}
	if m.Transforms() {
		text = fmt.Appendf(text, "transforms%q%q%q%q%q%q%q", m.Include, m.Exclude, m.Mask, m.Hash, mapping.HashKeyCheck(m), m.Rename, m.Flatten)
	}
	if len(m.Convert) > 0 {
		text = fmt.Appendf(text, "convert%q", m.Convert)
	}
	text = append(text, dialectOf(m)...)
	if m.SchemaFile != "" {
		text = fmt.Appendf(text, "files%q%q%q%q", mapping.SchemaDigest(m.SchemaTexts), m.Message, mapping.SchemaDigest(m.KeySchemaTexts), m.KeyMessage)
	}
	if deletes, _ := sinkbuild.DeleteRules(c); deletes.SoftDelete != "" {
		text = fmt.Appendf(text, "softDelete%q", deletes.SoftDelete)
	}
	if rules, ok := sinkbuild.UpdateRules(c); ok {
		text = fmt.Appendf(text, "%q", rules)
	}
	return crc32.ChecksumIEEE(text)
}

// UsedOtherMapping tells whether the log knows of a mapping of the sink besides that of settings.
func UsedOtherMapping(l positions.Values, sink string, settings *config.Sink) bool {
	return slices.ContainsFunc(MappingsOf(l, sink), func(m Mapped) bool { return !m.Is(settings) })
}

// WasRenamed reports whether a sink has delivered batches under another name, whose done entries are gone.
func WasRenamed(l positions.Values, sink string) bool {
	h, _ := holdersOf(l, sink)
	return h.Renamed && h.Below > 0
}

// MappingChecksum is equal on nodes whose settings give a sink the same values.
func MappingChecksum(settings *config.Sink) uint32 { return checksumOf(settings) }

// lastUsed reports whether the sink's last opening had the mapping of settings.
func (h *holders) lastUsed(settings *config.Sink) bool {
	return len(h.Mappings) > 0 && h.Mappings[len(h.Mappings)-1].Is(settings)
}

// noteMapping notes that a mapping applies from the cursor on.
func (h *holders) noteMapping(settings *config.Sink, cursor uint64, now time.Time) {
	checksum, filter := checksumOf(settings), filterChecksumOf(settings)
	switch last := len(h.Mappings) - 1; {
	case last < 0:
		h.Mappings = []Mapped{{Checksum: checksum, Filter: filter}}
	case h.Mappings[last].Checksum == checksum:
		h.Mappings[last].From, h.Mappings[last].Filter = min(h.Mappings[last].From, cursor), filter
	default:
		h.Mappings = append(h.Mappings[max(0, last+2-maxMapped):], Mapped{checksum, cursor, now.UnixMilli(), filter})
	}
}
