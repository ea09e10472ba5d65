package mapping

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/transform"
)

// UnseenFields returns a warning for each path of the transforms that occurs in none of the
// records, because a misspelled path would hide nothing. It returns no warnings if no record can
// be decoded. An error comes from a schema registry.
func UnseenFields(ctx context.Context, c Config, records []record.Record) (warnings []string, err error) {
	if !c.Transforms() {
		return nil, nil
	}
	p, err := Compile(untransformed(c))
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	decoded := 0
	for i := range records {
		rows := sinks.Rows{ColumnsOnly: true}
		if _, err := sinks.ApplyAll(ctx, p, &records[i], &rows); err != nil {
			return nil, err
		}
		if len(rows.List) == 0 {
			continue
		}
		if has := pathFinder(&rows.List[0], c.HasEvents()); has != nil {
			decoded++
			for _, path := range transform.Paths(&c) {
				seen[path] = seen[path] || has(path)
			}
		}
	}
	for key, path := range transform.Paths(&c) {
		if decoded > 0 && !seen[path] {
			warnings = append(warnings, fmt.Sprintf("mapping.%s lists %q, but none of the %d sampled records has that field: "+
				"check the spelling, and use the field's full dotted path as it is before any renaming or flattening", key, path, decoded))
		}
	}
	return warnings, nil
}

// untransformed returns a mapping whose rows contain the fields that c has before its transforms
// are applied.
func untransformed(c Config) Config {
	plain := c
	plain.Include, plain.Exclude, plain.Mask, plain.Hash = nil, nil, nil, nil
	plain.HashKey = ""
	plain.Rename, plain.Convert = nil, nil
	plain.Flatten = ""
	plain.When = "true"
	plain.Each = ""
	plain.Columns = nil
	plain.Rest = ""
	if c.Each != "" || c.HasEvents() {
		plain.Value = ""
	}
	if !c.HasEvents() {
		plain.Fields = ""
		plain.AcceptUndecoded = false
	}
	if c.Each != "" && !c.HasEvents() && c.Decodes() {
		plain.Value = "toJSON(decode(value))"
	}
	if !plain.Decodes() {
		plain.Registry = ""
	}
	return plain
}

// OmittedFields lists the paths that a mapping excludes, and those top-level fields of the records
// that it does not include or that none of its columns reads. An error comes from a schema
// registry.
func OmittedFields(ctx context.Context, c Config, records []record.Record) ([]string, error) {
	omitted := slices.Clone(c.Exclude)
	isKept := keptFields(c)
	if c.Schema != nil {
		omitted = append(omitted, c.Schema.Exclude...)
	}
	if isKept == nil {
		return omitted, nil
	}
	plain := untransformed(c)
	if !plain.HasEvents() {
		plain.Fields = sinks.FieldsJSON
	}
	p, err := Compile(plain)
	if err != nil {
		return nil, err
	}
	rows := sinks.Rows{ColumnsOnly: true}
	for i := range records {
		if _, err := sinks.ApplyAll(ctx, p, &records[i], &rows); err != nil {
			return nil, err
		}
		for _, row := range rows.List {
			for _, f := range row.Fields {
				if name := string(f.Name); !isKept(name) && !slices.Contains(omitted, name) {
					omitted = append(omitted, name)
				}
			}
		}
	}
	return omitted, nil
}

// wholeValue matches an expression that may read the value without naming a field.
var wholeValue = regexp.MustCompile(`(^|[^(.\w])value\b|\(value\)($|[^.?\[])|\(value[^)]`)

// keptFields returns a function that reports whether the mapping keeps a field. It returns nil if
// the mapping keeps all fields that it does not exclude, or if that cannot be determined.
func keptFields(c Config) func(field string) bool {
	if len(c.Include) > 0 {
		return func(field string) bool {
			return slices.ContainsFunc(c.Include, func(path string) bool {
				first, _, _ := strings.Cut(path, ".")
				return path == field || typed.Fold(first) == typed.Fold(field)
			})
		}
	}
	var expressions string
	for _, column := range c.Columns {
		if !strings.HasPrefix(column.Name, "meta.") {
			expressions += column.Value + "\n"
		}
	}
	readsFields := strings.Contains(expressions, "json(value)") && !wholeValue.MatchString(expressions)
	hasOnlyColumns := !c.HasFields() && c.Schema == nil && c.Value+c.Each == ""
	if !readsFields || !hasOnlyColumns {
		return nil
	}
	return func(field string) bool {
		return strings.Contains(expressions, `"`+field+`"`) || regexp.MustCompile(`\.`+regexp.QuoteMeta(field)+`\b`).MatchString(expressions)
	}
}

// pathFinder returns a function that reports whether a row has a path. It returns nil if the row's
// value is neither a JSON object nor a list.
func pathFinder(row *sinks.Row, hasFields bool) func(path string) bool {
	if hasFields {
		return func(path string) bool { return transform.Has(row.Fields, path) }
	}
	doc := bytes.TrimSpace(bytes.TrimPrefix(row.Value, []byte("\ufeff")))
	if len(doc) == 0 || (doc[0] != '{' && doc[0] != '[') {
		return nil
	}
	whole := []typed.Field{{Name: []byte("value"), Value: typed.Value{Class: typed.JSON, Bytes: doc}}}
	return func(path string) bool { return transform.Has(whole, "value."+path) }
}
