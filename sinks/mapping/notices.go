package mapping

import (
	"forebay/internal/notice"
	"forebay/sinks"
)

// maxUnpinnedFields bounds the fields that a Program reports as missing from its schema version.
const maxUnpinnedFields = 8

var _ sinks.Notifier = (*Program)(nil)

// NoticeSet implements [notice.Reporter]. The set describes what the mapping appears to misread or
// not to store, judging by the records so far. A Program shares the set with its clones, and the
// set never affects a row.
func (p *Program) NoticeSet() *notice.Set { return p.notices }

// Notices implements [sinks.Notifier].
func (p *Program) Notices() []string { return notice.Texts(p.notices.List()) }

// UnpinnedFields lists up to eight fields whose values no row has received, because the version in
// Config.Schema lacks them. It includes the records of all clones.
func (p *Program) UnpinnedFields() (fields []string) {
	for _, n := range p.notices.Lasting(notice.UnstoredField) {
		fields = append(fields, n.Subject.Field)
	}
	return fields[:min(len(fields), maxUnpinnedFields)]
}

// warn raises a notice, unless there already is one about the subject. It calls texts only if the
// notice is raised.
func (r *evaluation) warn(code notice.Code, subject notice.Subject, texts func() (message, next string)) {
	if r.notices.Wants(code, subject) {
		message, next := texts()
		r.notices.Raise(notice.Lasting{Notice: notice.Notice{Code: code, Subject: subject, Message: message, Next: next}})
	}
}
