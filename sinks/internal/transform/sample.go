package transform

import (
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// Has tells whether a path names a field of a record, by the rules of exclude. A field counts if only
// the record's schema has it, as in a struct that is null or a list that is empty.
func Has(fields []typed.Field, path string) bool {
	steps := strings.Split(path, ".")
	for i := range steps {
		steps[i] = typed.Fold(steps[i])
	}
	return hasPath(fields, steps)
}

func hasPath(fields []typed.Field, steps []string) bool {
	for i := range fields {
		f := &fields[i]
		for _, name := range append([]string{string(f.Name)}, f.Schema.OtherNames()...) {
			left, matches := cutName(steps, name)
			if matches && (len(left) == 0 || valueHas(&f.Value, f.Schema, left)) {
				return true
			}
		}
	}
	return false
}

// cutName returns the steps that remain after a name, which may have dots.
func cutName(steps []string, name string) (left []string, matches bool) {
	for part := range strings.SplitSeq(name, ".") {
		if len(steps) == 0 {
			break
		}
		if steps[0] != typed.Fold(part) {
			return nil, false
		}
		steps = steps[1:]
	}
	return steps, true
}

func valueHas(v *typed.Value, schema *typed.Schema, steps []string) bool {
	for schema.Element() != nil {
		schema = schema.Element()
	}
	var scanner jsonscan.Scanner
	var members []typed.Field
	if v.Class == typed.JSON || isDocumentText(v) {
		elements, _ := scanner.List(nil, v.Bytes) // an object has none
		for i := range elements {
			if valueHas(&elements[i], schema, steps) {
				return true
			}
		}
		members, _ = scanner.Object(nil, v.Bytes) // and a list has none of these
	}
	for i := range members {
		members[i].Schema = schema.Member(i, members[i].Name)
	}
	for _, member := range schema.Members() {
		members = append(members, typed.Field{Name: []byte(member.Name), Schema: member})
	}
	return hasPath(members, steps)
}
