package tablepairs

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// prober finds out what a mapping does, by passing it made-up events.
type prober struct {
	mapping *sinks.Mapping
	// filter has only the mapping's "when", and transforms only the settings that hide and rename fields.
	filter, transforms *mapping.Program
	rows               sinks.Rows
}

func newProber(m *sinks.Mapping) (_ *prober, err error) {
	p := &prober{mapping: m, rows: sinks.Rows{ColumnsOnly: true}}
	filter := mapping.Config{Unwrap: m.Unwrap, Unions: m.Unions, LogicalTypes: m.LogicalTypes, When: m.When, Registry: m.Registry, Registries: m.Registries}
	if p.filter, err = mapping.Compile(filter); err != nil {
		return nil, err
	}
	p.transforms, err = mapping.Compile(mapping.Config{
		Fields: sinks.FieldsJSON, Include: m.Include, Exclude: m.Exclude, Mask: m.Mask, Hash: m.Hash, HashKey: m.HashKey, Rename: m.Rename,
	})
	return p, err
}

// event returns an event that has nothing but its table and topic.
func (p *prober) event(r *route, op sinks.Op) *record.Record {
	type source struct {
		Name   string `json:"name"`
		DB     string `json:"db"`
		Schema string `json:"schema,omitempty"`
		Table  string `json:"table"`
	}
	row := json.RawMessage(`{"forebay probe":1}`)
	value, _ := json.Marshal(struct { //nolint:errchkjson // these types always encode
		Op     sinks.Op        `json:"op"`
		Before json.RawMessage `json:"before"`
		After  json.RawMessage `json:"after"`
		Source source          `json:"source"`
	}{op, row, row, source{r.origin.Connector, r.origin.Database, r.origin.Schema, r.origin.Table}})
	if p.mapping.Unwrap != "debezium" {
		value = []byte(`{"forebay probe":1,"__op":"` + op + `"}`)
	}
	return &record.Record{Topic: r.topic, Partition: -1, Offset: -1, Value: value}
}

var (
	// perTable matches the parts of a condition that are the same for all rows of a table.
	perTable = regexp.MustCompile(`"(\\.|[^"\\])*"|'(\\.|[^'\\])*'|\bvalue\s*!=\s*nil\b|\b(source\??\.(name|db|schema|table)|op|topic|receiver|` +
		`and|or|not|in|true|false|nil|matches|contains|startsWith|endsWith|hasPrefix|hasSuffix|lower|upper)\b`)
	identifier = regexp.MustCompile(`[\pL_$#]`)
)

// passes reports whether the filter keeps all changes of a table, or none.
func (p *prober) passes(ctx context.Context, r *route) (all, none bool) {
	if identifier.MatchString(perTable.ReplaceAllString(p.mapping.When, " ")) {
		return false, false
	}
	all, none = true, true
	for _, op := range []sinks.Op{sinks.OpRead, sinks.OpCreate, sinks.OpUpdate, sinks.OpDelete} {
		refused, err := sinks.ApplyAll(ctx, p.filter, p.event(r, op), &p.rows)
		if refused != nil || err != nil {
			return false, false
		}
		keeps := len(p.rows.List) > 0
		all, none = all && keeps, none && !keeps
	}
	return all, none
}

// fieldOf returns the name under which one of a table's columns is stored, or "" if the mapping removes,
// masks, hashes or converts it.
func (p *prober) fieldOf(ctx context.Context, columns []string, column string) (string, error) {
	row := map[string]*int{}
	for _, name := range columns {
		row[name] = nil
	}
	row[column] = new(int)
	value, err := json.Marshal(row)
	if err != nil {
		return "", err
	}
	refused, err := sinks.ApplyAll(ctx, p.transforms, &record.Record{Value: value}, &p.rows)
	if refused != nil {
		return "", refused
	}
	for _, mapped := range p.rows.List {
		if i := slices.IndexFunc(mapped.Fields, func(f sinks.Field) bool { return f.Class == sinks.ClassInt }); i >= 0 && !p.converts(mapped.Fields[i].Name) {
			return string(mapped.Fields[i].Name), nil
		}
	}
	return "", err
}

func (p *prober) converts(field []byte) bool {
	return slices.ContainsFunc(p.mapping.Convert, func(c sinks.Column) bool { return fold(c.Name) == fold(string(field)) })
}

func fold(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

// changesInside reports whether a transform names a member of the document in a column.
func (p *prober) changesInside(column string) bool {
	m := p.mapping
	paths := slices.Concat(m.Include, m.Exclude, m.Hash)
	for _, texts := range []sinks.FieldTexts{m.Mask, m.Rename} {
		for path := range texts {
			paths = append(paths, path)
		}
	}
	return slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(fold(path), fold(column)+".") })
}
