package truncation

import (
	"fmt"

	"forebay/internal/notice"
)

// Refusal is the reason why a truncate event is not applied.
type Refusal struct {
	table, cause string
	// hasSourceAudit is true if the audit can compare the table with its source database.
	hasSourceAudit bool
}

// Refuse sets the event's Refusal, unless it already has one.
func (e *Event) Refuse(cause string) {
	if e.Refusal == nil {
		e.Refusal = &Refusal{table: e.Table, cause: cause, hasSourceAudit: e.layout.Traits.Server}
	}
}

// Error has the next step before the cause, because a long reason is cut off in the log.
func (r *Refusal) Error() string {
	next := "delete its older rows manually"
	if r.hasSourceAudit {
		next = "`forebay audit --source DSN` prints the repair"
	}
	return fmt.Sprintf("cannot truncate table %q (%s): %s", r.table, next, r.cause)
}

// Notice returns the warning for the table.
func (r *Refusal) Notice() notice.Notice {
	next := "Delete the rows that the source no longer has"
	if r.hasSourceAudit {
		next = "Run `forebay audit --source DSN`, and apply the repair that it prints"
	}
	return notice.Notice{
		Code: notice.TruncateRefused, Subject: notice.Subject{Table: r.table},
		Message: fmt.Sprintf("table %q still has the rows that its source has truncated. The event was refused: %s", r.table, r.cause),
		Next:    next + ". Then discard the event if it is parked, and end this warning with `forebay sinks dismiss NAME`",
	}
}
