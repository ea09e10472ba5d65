package opensearch

import (
	"cmp"
	"fmt"
	"strconv"

	"forebay/internal/notice"
)

// danger is a lasting notice about an index or an alias. Its message has a place for the name.
type danger struct {
	code          notice.Code
	message, next string
}

var (
	rolledOver = danger{
		notice.StaleRows,
		"alias %s has rolled over or points to several indexes, so documents will become stale: " +
			"updates and deletes do not reach documents in the older indexes",
		"Reindex them into a single index that does not roll over",
	}
	unreadMapping = danger{
		notice.EventsWithoutSchema,
		"the user does not have permission to read the index mapping of %s, so events without schemas are written unconverted, " +
			"with plain numbers for dates and base64 for decimals",
		"Grant permission to get the index, or set schemas.enable=true in the converter and then run `forebay sinks dismiss NAME`",
	}
	pipedAgain = danger{
		notice.PipelineRepeats,
		"the ingest pipeline of index %s runs again on the fields that a partial update keeps, so it may change them on every update",
		"Remove the pipeline, or acknowledge this warning if the pipeline leaves its own results unchanged",
	}
)

// dangers raises and ends those notices. It is safe for concurrent use.
type dangers struct {
	notices *notice.Set
	// index is the setting, with its placeholders. It is the basis of each notice.
	index string
}

// set is cheap unless it changes the notices.
func (d dangers) set(kind danger, name string, isPresent bool) {
	subject := d.subjectOf(name)
	if !isPresent {
		if _, found := d.notices.Find(kind.code, subject); found {
			d.notices.End(func(n notice.Lasting) bool { return n.Code == kind.code && n.Subject == subject })
		}
		return
	}
	if !d.notices.Wants(kind.code, subject) {
		return
	}
	quoted := notice.Names
	if subject.Field == "" {
		quoted = strconv.Quote(name)
	}
	raised := notice.Notice{Code: kind.code, Subject: subject, Message: fmt.Sprintf(kind.message, quoted), Next: kind.next}
	d.notices.Raise(notice.Lasting{Notice: raised, Basis: d.index})
}

// subjectOf treats a name that records have chosen like a field, so that it stays private and the
// notices about many indexes are shown as one.
func (d dangers) subjectOf(name string) notice.Subject {
	if name == d.index {
		return notice.Subject{Table: name}
	}
	return notice.Subject{Table: d.index, Field: name}
}

// indexNameIn is the inverse of subjectOf.
func indexNameIn(s notice.Subject) string { return cmp.Or(s.Field, s.Table) }
