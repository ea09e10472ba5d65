package clickhouse

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/tabular"
)

// tableRest describes the column of mapping.rest.
type tableRest struct {
	// column is its index in the table.
	column int
	// takesAllFields is true under mapping.schema, where only the pinned version gives columns.
	takesAllFields bool
}

// bindRest finds the rest column by its exact name, and clears that name in names so that nothing
// else matches the column.
func (t *table) bindRest(m sinks.Mapper, names []string) error {
	mapped := rest.Of(m)
	if mapped == nil {
		return nil
	}
	at := slices.Index(names, mapped.Name)
	if at < 0 {
		return fmt.Errorf("the table has no column %q for mapping.rest; alter the table with ADD COLUMN %s Nullable(String), and delivery will resume",
			mapped.Name, quote(mapped.Name, "`"))
	}
	if k := t.columns[at].kind; k.SQL != "String" && !k.isJSON() {
		return fmt.Errorf("the mapping.rest column %q has type %s; change the type to Nullable(String), or choose a different column", mapped.Name, k.SQL)
	}
	t.rest = &tableRest{column: at, takesAllFields: !sinks.HasFields(m)}
	t.needsField = false
	names[at] = ""
	return nil
}

// matchesFields reports whether a field that the mapping does not list may fill a column, or cause
// one to be added.
func (t *table) matchesFields() bool { return t.rest == nil || !t.rest.takesAllFields }

// allowMisfits marks the columns whose unfit values go into the rest column.
func (t *table) allowMisfits(restColumn *rest.Column, keys []string) {
	isKey := func(column int) bool { return slices.Contains(keys, t.columns[column].name) }
	for i := range t.columns {
		c := &t.columns[i]
		acceptsNull := c.kind.nullable || (t.writer.nulls == defaultNulls && !c.required)
		role := tabular.Role{IsRequired: !acceptsNull, Identifies: isKey(i), IsOrigin: c.origin}
		if c.members != nil {
			role = tabular.Role{Identifies: slices.ContainsFunc(c.members, isKey)}
		}
		c.usesRest = role.UsesRest(restColumn)
	}
}

func (k *kind) isJSON() bool { return k.form == asIs && strings.HasPrefix(k.SQL, "JSON") }

// appendOrKeep appends as much of a value as its column can store. If anything is lost, the rest
// column receives the original value.
func (t *table) appendOrKeep(dst []byte, i int) ([]byte, error) {
	c, v := &t.columns[i], &t.values[i]
	converted := *v
	t.writer.lenient = true
	t.writer.lost = false
	out, misfit := t.appendColumn(dst, c, &converted)
	t.writer.lenient = false
	fits := misfit == nil && (!c.kind.isJSON() || isObject(v))
	if fits && !t.writer.lost {
		return out, nil
	}
	if err := t.binder.KeepMisfit(i, v); err != nil {
		return nil, err
	}
	if fits {
		return out, nil
	}
	return t.appendColumn(dst, c, &typed.Value{})
}

func isObject(v *typed.Value) bool {
	return v.Class == typed.JSON && bytes.HasPrefix(v.Bytes, []byte("{"))
}

// appendRest appends the rest column, which ends a row.
func (t *table) appendRest(dst []byte) ([]byte, error) {
	if err := t.binder.KeepUnstored(); err != nil {
		return nil, err
	}
	object := t.binder.TakeRest()
	for _, column := range t.binder.Rest.Misfits {
		if members := t.columns[column].members; members != nil {
			column = members[0]
		}
		t.watch.Misfit(column)
	}
	c := &t.columns[t.rest.column]
	if object.IsNil() && !c.kind.nullable {
		return dst, nil
	}
	return t.appendColumn(dst, c, &object)
}

// rounds reports whether the type drops digits of a value that it accepts.
func (k *kind) rounds(r *typed.Rules, v *typed.Value) bool {
	if k.form != moment {
		return typed.Rounds(&k.Type, r, v)
	}
	if k.size > 6 {
		return nanosOf(v, r.Unit)%int64(math.Pow10(9-k.size)) != 0
	}
	declared := k.Type
	declared.Places = k.size
	return typed.Rounds(&declared, r, v)
}
