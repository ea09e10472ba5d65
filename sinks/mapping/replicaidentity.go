package mapping

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
)

// identityBuffers let [Program.checkReplicaIdentity] examine an event without allocating.
type identityBuffers struct {
	erasable []string
	text     []byte
	name     string
}

// nameOf returns "schema.table".
func (b *identityBuffers) nameOf(schema, table []byte) string {
	b.text = append(append(append(b.text[:0], schema...), '.'), table...)
	if string(b.text) != b.name {
		b.name = string(b.text)
	}
	return strings.TrimPrefix(b.name, ".")
}

// checkReplicaIdentity warns if the current event is an update that could have erased a large array
// or vector, and ends that warning once an update contains the previous row. stored has the event's
// fields after the transforms, because a field that the mapping removes cannot be harmed.
func (p *Program) checkReplicaIdentity(stored []typed.Field) {
	u := p.unwrapper
	if p.event.op != sinks.OpUpdate || !u.reader.Debezium {
		return
	}
	p.identity.erasable = u.ErasableFields(p.identity.erasable[:0])
	erasable := slices.DeleteFunc(p.identity.erasable, func(name string) bool {
		return p.config.Hides() && envelope.Find(stored, cmp.Or(p.config.Rename[name], name)) == nil
	})
	if len(erasable) == 0 {
		return
	}
	schema, table, isPostgres := u.reader.PostgresTableOf(&u.Event)
	if !isPostgres {
		return
	}
	name := p.identity.nameOf(schema, table)
	if u.Before == nil {
		for _, field := range erasable {
			p.run.warn(notice.ReplicaIdentity, notice.Subject{Table: name, Field: field}, func() (message, next string) {
				return replicaIdentityTexts(name, string(schema), string(table))
			})
		}
		return
	}
	hasWarning := slices.ContainsFunc(erasable, func(field string) bool {
		_, found := p.notices.Find(notice.ReplicaIdentity, notice.Subject{Table: name, Field: field})
		return found
	})
	if hasWarning && u.reader.HasWholeBefore(&u.Event) {
		p.notices.End(func(n notice.Lasting) bool { return n.Code == notice.ReplicaIdentity && n.Subject.Table == name })
	}
}

func replicaIdentityTexts(name, schema, table string) (message, next string) {
	quote := func(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }
	identifier := quote(table)
	if schema != "" {
		identifier = quote(schema) + "." + identifier
	}
	message = fmt.Sprintf("updates of source table %q lack the previous row, so Debezium sends NULL for large unchanged values of %s, which erases those values", name, notice.Names)
	next = fmt.Sprintf("Run `ALTER TABLE %s REPLICA IDENTITY FULL` in the source database, and take a new snapshot of the table to restore any erased values", identifier)
	return message, next
}
