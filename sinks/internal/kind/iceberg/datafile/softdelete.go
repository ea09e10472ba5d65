package datafile

import (
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/mapped"
)

// checkSoftDelete validates the softDelete setting. It must run after the settings that name other
// columns have been processed.
func (l *layout) checkSoftDelete(described mapped.Mapping) (errs []error) {
	flag := l.SoftDelete
	if flag == "" {
		return nil
	}
	wrong := func(key, text string, args ...any) { errs = append(errs, badKey(key, text, args...)) }
	if originOf(flag) != "" || slices.Contains(reserved(), strings.ToLower(flag)) {
		wrong("softDelete", `%q is a reserved name in an Iceberg table; choose a different name, such as "deleted"`, flag)
	} else {
		bykey.ValidateFlag(flag, sourceNames(slices.Concat(l.cells, l.named)), wrong)
	}
	l.deleteVersion = bykey.DeleteVersionOf(described, slices.IndexFunc(l.cells, func(c *source) bool { return c.version }))
	return errs
}

// bindFlag finds the softDelete column, and clears its names so that no field or cell matches it.
func (b *binding) bindFlag() error {
	b.flag = -1
	if !b.Upserts() {
		return nil
	}
	for i, c := range b.columns {
		switch {
		case b.flag < 0 && strings.EqualFold(c.field.Name, b.SoftDelete):
			b.flag = i
		case bykey.IsFlagComment(c.field.Doc):
			return bykey.OrphanedFlag(c.field.Name)
		}
	}
	switch {
	case b.lacksFlag() && !b.AddColumns:
		return bykey.MissingFlag(b.SoftDelete)
	case b.flag < 0:
		return nil
	}
	flag := b.columns[b.flag]
	if flag.field.Type != (iceberg.BooleanType{}) {
		return bykey.UnfitFlag(b.SoftDelete, "has type "+flag.field.Type.String())
	}
	if b.table.identifiesBy(flag.field.ID) {
		return bykey.UnfitFlag(b.SoftDelete, "is an identifier field")
	}
	flag.isFlag = true
	for i, owner := range b.owners {
		if owner == b.flag {
			b.names[i] = ""
		}
	}
	return nil
}

func (b *binding) lacksFlag() bool { return b.SoftDelete != "" && b.flag < 0 }

// addFlag adds the softDelete column. It must run before addFields, so that no field gets its name.
func (p *proposal) addFlag() {
	p.added = append(p.added, iceberg.NestedField{Name: p.SoftDelete, Type: iceberg.BooleanType{}, Doc: bykey.FlagComment})
	p.taken = append(p.taken, p.SoftDelete)
}

// checkNamesake refuses a row with a field that would be lost because it has the name of the
// softDelete column.
func (s *shaper) checkNamesake(unmatched []typed.Field) (refused error) {
	if s.flag < 0 || s.hasRest() {
		return nil
	}
	for i := range unmatched {
		f := &unmatched[i]
		isRead := func(c *source) bool { return slices.Contains(c.Reads, string(f.Name)) }
		if bykey.LosesToFlag(f, s.SoftDelete) && !slices.ContainsFunc(s.cells, isRead) {
			return bykey.FieldNamedLikeFlag(s.SoftDelete)
		}
	}
	return nil
}
