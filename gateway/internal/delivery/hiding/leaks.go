package hiding

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// minDistinct is the length from which a value is unlikely to occur within a key or a header by chance.
const minDistinct = 6

// FindLeaks raises a notice for each hidden field whose value a sink would store as a part of a record's
// key or headers. The notices contain no values. It may ask a schema registry, and skips the records
// that cannot be decoded.
func FindLeaks(ctx context.Context, settings *config.Sink, records []record.Record, found *notice.Set) {
	records = slices.DeleteFunc(slices.Clone(records), func(rec record.Record) bool { return len(rec.Key)+len(rec.Headers) == 0 })
	if len(records) == 0 || settings.Mapping == nil || !settings.Mapping.Hides() {
		return
	}
	original, hidden, err := decoders(*settings.Mapping)
	if err != nil {
		return
	}
	_, preview, err := sinkbuild.PreviewOf(ctx, *settings)
	if err != nil {
		return
	}
	if preview.Close != nil {
		defer preview.Close()
	}
	for i := range records {
		values, kept := valuesOf(ctx, original, &records[i]), valuesOf(ctx, hidden, &records[i])
		for _, value := range slices.Sorted(maps.Keys(values)) {
			if _, isKept := kept[value]; isKept || kept == nil {
				continue
			}
			for _, part := range storedParts(ctx, preview, &records[i], value) {
				found.Raise(notice.Lasting{Notice: leak(part, values[value])})
			}
		}
	}
}

func leak(part, field string) notice.Notice {
	return notice.Notice{
		Code: notice.HiddenValueStored, Subject: notice.Subject{Column: part, Field: field},
		Message: fmt.Sprintf("the mapping hides %s, but a sampled record has the same value in its %s, which the sink stores unchanged", notice.Names, part),
		Next: "Have the producer omit that value, or stop storing the " + part + ": store only chosen columns, which for files requires the format csv, parquet or avro, " +
			"or give a Kafka sink a column named " + part,
	}
}

// decoders returns two mappers that decode a whole record like m. Only the second one hides fields.
func decoders(m sinks.Mapping) (original, hidden *mapping.Program, err error) {
	if m.Each != "" || m.HasEvents() {
		m.Value = ""
	}
	m.When, m.Each, m.Rest, m.Flatten = "true", "", "", ""
	m.Columns, m.Convert, m.Rename = nil, nil, nil
	if !m.Decodes() {
		m.Registry = ""
	}
	if hidden, err = mapping.Compile(m); err != nil {
		return nil, nil, err
	}
	m.Include, m.Exclude, m.Mask, m.Hash, m.HashKey = nil, nil, nil, nil, ""
	original, err = mapping.Compile(m)
	return original, hidden, err
}

// scalars maps each text and number of a record to the path of a field that has it.
type scalars map[string]string

// valuesOf returns nil if the record has no row.
func valuesOf(ctx context.Context, decoder *mapping.Program, rec *record.Record) scalars {
	var rows sinks.Rows
	if refused, err := sinks.ApplyAll(ctx, decoder, rec, &rows); refused != nil || err != nil || len(rows.List) == 0 {
		return nil
	}
	all, row := scalars{}, &rows.List[0]
	if !decoder.HasFields() {
		all.addText("", string(row.Value))
	}
	for i := range row.Fields {
		if f := &row.Fields[i]; !f.IsNil() && f.Class != typed.Bool {
			all.addText(string(f.Name), string(f.AppendText(nil)))
		}
	}
	return all
}

// addText adds a text, or the values within it if it is a JSON object or list.
func (s scalars) addText(path, text string) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var document any
	isNested := strings.IndexAny(strings.TrimSpace(text), "{[") == 0
	if isNested && decoder.Decode(&document) == nil {
		s.addDecoded(path, document)
	} else if _, isKnown := s[text]; text != "" && !isKnown {
		s[text] = path
	}
}

func (s scalars) addDecoded(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			s.addDecoded(strings.TrimPrefix(path+"."+name, "."), value[name])
		}
	case []any:
		for _, element := range value {
			s.addDecoded(path, element)
		}
	case string:
		s.addText(path, value)
	case json.Number:
		s.addText(path, value.String())
	}
}

// isInKey counts a short value only if it is the whole key, or a whole field of a key in JSON.
func isInKey(key []byte, value string) bool {
	if len(value) >= minDistinct {
		return bytes.Contains(key, []byte(value))
	}
	parts := scalars{}
	parts.addText("", string(key))
	path, found := parts[value]
	return found && !strings.HasPrefix(path, "schema.") // Kafka Connect's envelope
}

// storedParts names the parts of a record through which a sink stores a value. Sinks, formats, paths and
// expressions all decide that, so it replaces the value there with a marker, and looks for the marker in
// the preview.
func storedParts(ctx context.Context, preview sinks.Preview, rec *record.Record, value string) (parts []string) {
	marker := bytes.Repeat([]byte("7"), len(value)) // valid in place of a number or a text, in any format
	if string(marker) == value {
		marker[0] = '3'
	}
	mark := func(in []byte) []byte { return bytes.ReplaceAll(in, []byte(value), marker) }
	isShown := func(marked *record.Record, part []byte) bool {
		before, _, _, _ := preview.Append(ctx, nil, rec)
		after, _, _, _ := preview.Append(ctx, nil, marked)
		return slices.ContainsFunc([][]byte{marker, hex.AppendEncode(nil, marker), base64.StdEncoding.AppendEncode(nil, part)}, func(spelling []byte) bool {
			return bytes.Count(after, spelling) > bytes.Count(before, spelling)
		})
	}
	if isInKey(rec.Key, value) {
		marked := *rec
		marked.Key = mark(rec.Key)
		if isShown(&marked, marked.Key) {
			parts = append(parts, "key")
		}
	}
	for i, header := range rec.Headers {
		if len(value) < minDistinct || !bytes.Contains(header.Value, []byte(value)) {
			continue
		}
		marked := *rec
		marked.Headers = slices.Clone(rec.Headers)
		marked.Headers[i].Value = mark(header.Value)
		if isShown(&marked, marked.Headers[i].Value) {
			return append(parts, "headers")
		}
	}
	return parts
}
