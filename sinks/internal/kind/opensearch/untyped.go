package opensearch

import (
	"context"
	"slices"
	"time"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/textform"
)

// maxUntyped bounds the fields of the warning, because each row may be searched for all of them.
const maxUntyped = 16

// untypedNotice has no table, because a field must not add a notice for each day's index. Its basis
// is one index in which the field was found.
func untypedNotice(index, field string) notice.Lasting {
	return notice.Lasting{Basis: index, Notice: notice.Notice{
		Code: notice.EventsWithoutSchema, Subject: notice.Subject{Field: field},
		Message: "events without schemas contain values in " + notice.Names + " that look like numeric timestamps or base64 decimals, " +
			"and these are written unconverted",
		Next: `Specify each field's type in mapping.columns, declare the index's fields with "dynamic": "strict", ` +
			"or set schemas.enable=true in the converter",
	}}
}

func isUntyped(n notice.Lasting) bool {
	return n.Code == notice.EventsWithoutSchema && n.Subject.Table == ""
}

// untypedFields maintains the warning about the fields of events without schemas that look encoded.
// One goroutine uses it at a time.
type untypedFields struct {
	notices *notice.Set
	columns []textform.Column

	// attempt is the start of the current attempt.
	attempt time.Time
	// last says where and when each field of the warning was last found.
	last map[string]sighting
	// fading lists the fields of the warning that have not been found lately.
	fading []string
}

type sighting struct {
	index string
	at    time.Time
}

func (u *untypedFields) isRecent(s sighting) bool { return u.attempt.Sub(s.at) < recheckAfter }

func (u *untypedFields) hasStatedType(name string) bool {
	return slices.ContainsFunc(u.columns, func(c textform.Column) bool { return c.Name == name && c.Stated })
}

// review ends the notices whose index is gone, or has declared the field.
func (u *untypedFields) review(ctx context.Context, s searcher) error {
	names := map[string]bool{}
	for _, n := range u.notices.Lasting(notice.EventsWithoutSchema) {
		if isUntyped(n) {
			names[n.Basis] = true
		}
	}
	for name := range names {
		indexes, err := s.describe(ctx, name)
		if err != nil {
			return err
		}
		index := writeIndexOf(name, indexes)
		u.notices.End(func(n notice.Lasting) bool {
			return isUntyped(n) && n.Basis == name && (index == nil || !index.Mappings.mayHaveGuessed(n.Subject.Field))
		})
	}
	return nil
}

// begin starts an attempt.
func (u *untypedFields) begin() {
	earlier := u.last
	u.attempt, u.last, u.fading = time.Now(), map[string]sighting{}, nil
	for _, n := range u.notices.Lasting(notice.EventsWithoutSchema) {
		if !isUntyped(n) {
			continue
		}
		field := n.Subject.Field
		u.last[field] = earlier[field]
		if !u.isRecent(earlier[field]) {
			u.fading = append(u.fading, field)
		}
	}
}

// noteEncoded is called for each value without a schema that looks encoded.
func (u *untypedFields) noteEncoded(index string, name []byte, mayBeGuessed bool) {
	last, isListed := u.last[string(name)]
	if !mayBeGuessed {
		persistsElsewhere := last.index != index && u.isRecent(last)
		if isListed && !persistsElsewhere {
			u.end(string(name))
		}
		return
	}
	if last.at.Equal(u.attempt) || (!isListed && len(u.last) >= maxUntyped) {
		return
	}
	field := string(name)
	if !isListed {
		u.notices.Raise(untypedNotice(index, field))
	}
	u.last[field] = sighting{index, u.attempt}
	u.fading = slices.DeleteFunc(u.fading, func(other string) bool { return other == field })
}

func (u *untypedFields) end(field string) {
	delete(u.last, field)
	u.notices.End(func(n notice.Lasting) bool { return isUntyped(n) && n.Subject.Field == field })
}

// noteSchemas ends the warning about the fields that now arrive with a schema.
func (u *untypedFields) noteSchemas(row *sinks.Row) {
	u.fading = slices.DeleteFunc(u.fading, func(name string) bool {
		if !u.hasSchema(row, name) {
			return false
		}
		u.end(name)
		return true
	})
}

func (u *untypedFields) hasSchema(row *sinks.Row, name string) bool {
	for i := range u.columns {
		if u.columns[i].Name == name {
			return !row.Cells[i].Connect && !row.Cells[i].IsNil()
		}
	}
	return slices.ContainsFunc(row.Fields, func(f sinks.Field) bool {
		return string(f.Name) == name && !f.Connect && !f.IsNil()
	})
}
