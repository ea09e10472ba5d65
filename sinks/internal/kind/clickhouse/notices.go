package clickhouse

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/mapping"
)

// incidentLife is how long an incident is reported after it last happened.
const incidentLife = 24 * time.Hour

// incident returns a notice that expires, because the sink cannot detect that its cause was fixed.
func incident(n notice.Notice, basis string, at time.Time) notice.Lasting {
	return notice.Lasting{Notice: n, Basis: basis, Until: at.Add(incidentLife)}
}

// NoticeSet implements [notice.Reporter].
func (k *sink) NoticeSet() *notice.Set { return &k.notices }

// Watch implements [sinks.Watcher], so that a warning also ends while no records arrive. A sink
// without warnings does not query an idle server. Errors are ignored, because an outage matters
// only to the next delivery.
func (k *sink) Watch(ctx context.Context) error {
	if !k.hasImported || len(k.notices.List()) > 0 {
		_ = k.review(ctx)
	}
	return nil
}

// review brings the notices up to date outside a delivery.
func (k *sink) review(ctx context.Context) error {
	s, err := k.introspect(ctx)
	if err != nil {
		return err
	}
	// If the table does not fit the mapping, the next delivery reports that error.
	if t, err := newTable(s, k.mapper, k.server.settings); err == nil {
		k.hasImported = k.hasImported || !isOutage(k.importNotices(ctx, s.capabilities))
		k.endOutdated(t)
	}
	return nil
}

// endOutdated ends the lasting notices whose cause is gone.
func (k *sink) endOutdated(t *table) {
	settings := k.server.settings
	k.notices.End(func(n notice.Lasting) bool { return !t.stillCauses(n, settings) })
	for _, n := range k.notices.Lasting(notice.UnstoredField) {
		if advice := settings.unstoredAdvice(); n.Next != advice { // addColumns has changed
			n.Next = advice
			k.notices.Raise(n)
		}
	}
}

// stillCauses reports whether the table and the settings still have the cause of a lasting notice.
func (t *table) stillCauses(n notice.Lasting, settings *Settings) bool {
	isThisTable := n.Subject.Table == settings.Table
	at := t.indexOf(n.Subject.Column)
	hasSameType := isThisTable && at >= 0 && t.columns[at].sql == n.Basis
	switch r := t.replacing; n.Code {
	case notice.ColumnTooNarrow:
		return hasSameType && settings.AddColumns
	case notice.TimeZone:
		return hasSameType && t.columns[at].rules.Zone == nil
	case notice.UnstoredField:
		return isThisTable && t.stillLoses(n.Subject.Field, parseUnstoredBasis(n.Basis))
	case notice.FieldSpellings:
		return isThisTable && slices.ContainsFunc(t.splits, func(s byname.Split) bool { return s.Second.Column == n.Subject.Column })
	case notice.KeyMismatch:
		return r != nil && r.sortedBy != nil && keyText(r.sortedBy) != n.Basis
	case notice.VersionMissing:
		return isThisTable && r != nil && at >= 0 && r.zeroed == at
	case notice.StaleRows:
		return r != nil && r.version >= 0 && t.columns[r.version].name == n.Basis
	}
	return true
}

// reportRows raises the notices that the rows of the attempt have revealed so far.
func (k *sink) reportRows() {
	t, name := k.table, k.server.settings.Table
	if t.replacing != nil {
		t.replacing.report(&k.notices)
	}
	for _, c := range t.columns {
		if c.otherZone != "" {
			k.notices.Raise(notice.Lasting{Basis: c.sql, Notice: notice.Notice{
				Code: notice.TimeZone, Subject: notice.Subject{Table: name, Column: c.name},
				Message: fmt.Sprintf("column %q receives timestamps without a time zone. Forebay interprets them as UTC, "+
					"whereas ClickHouse would interpret them as %s", c.name, c.otherZone),
				Next: fmt.Sprintf(`Set the mapping's timeZone to %q or "UTC"`, c.otherZone),
			}})
		}
	}
	k.unstored.report(&k.notices, k.server.settings, k.adder.rejected)
	k.spellings.report(&k.notices, name)
}

// standingNotices returns the notices that follow from the definitions that were read last.
func (k *sink) standingNotices() []notice.Notice {
	if standing := k.standing.Load(); standing != nil {
		return *standing
	}
	return nil
}

func (k *sink) setStanding(s *schema) {
	standing := k.inserter.notices()
	if table := k.server.settings.Table; hidesDeletes(k.mapper, s) {
		standing = append(standing, notice.Notice{
			Code: notice.HistoryIncomplete, Subject: notice.Subject{Table: table},
			Message: "deletes cannot be distinguished from other rows in table " + table,
			Next:    fmt.Sprintf("Add a column %s of type String", sinks.OpColumn),
		})
	}
	k.standing.Store(&standing)
}

// hidesDeletes reports whether the rows are change events whose operation no column stores.
func hidesDeletes(m sinks.Mapper, s *schema) bool {
	described := mapped.Describe(m)
	if !described.Changes || s.column(sinks.OpColumn) != nil {
		return false
	}
	if s.isReplacing() {
		if _, deleted := s.replacingColumns(); deleted != "" {
			return false
		}
	}
	config := sinks.Mapping{Unwrap: "debezium"}
	for _, c := range described.Columns {
		config.Columns = append(config.Columns, sinks.Column{Name: c.Name, Value: c.Expression})
	}
	return mapping.HidesDeletes(&config)
}

// quoteAll lists names in a message.
func quoteAll(names []string, separator string) string {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, strconv.Quote(name))
	}
	return strings.Join(quoted, separator)
}
