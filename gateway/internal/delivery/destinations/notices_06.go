package destinations

import (
	"encoding/json"
	"regexp"
	"strconv"
	"time"

	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/notice"
	"forebay/internal/record"
)

// misread is the value misread/<sink>, in which version 0.6 stored the notices of a mapping.
type misread struct {
	mappingIdentity
	Texts []string `json:"notices"`
	// Sink is the JSON of an [undecodedByHTTP].
	Sink     string            `json:"sink"`
	Refusing record.Acceptance `json:"refusing"`
}

// undecodedByHTTP is what the HTTP sink of 0.6 stored about events without schemas.
type undecodedByHTTP struct {
	Fields []string  `json:"fields"`
	Last   time.Time `json:"last"`
}

// misreadOf returns an empty value unless the log has one for this mapping.
func misreadOf(lane sinkstate.Log, sink string, mapping mappingIdentity) (old misread) {
	text, _ := sinkstate.Misread.Of(lane, sink)
	if json.Unmarshal([]byte(text), &old) != nil || old.mappingIdentity != mapping {
		return misread{}
	}
	return old
}

// misreadForms describes the stored format of 0.6, which kept nothing but the text of a notice. The
// forms are those of that release, and do not follow today's messages.
var misreadForms = []struct {
	code    notice.Code
	form    *regexp.Regexp
	subject func(name string) notice.Subject
}{
	{notice.UnstoredField, regexp.MustCompile(`^unstored field ‹(".*?")›: `), func(name string) notice.Subject { return notice.Subject{Field: name} }},
	{notice.UndecodedEvents, regexp.MustCompile(`^topic (".*?") appears to contain `), func(name string) notice.Subject { return notice.Subject{Table: name} }},
	{notice.AmbiguousNumbers, regexp.MustCompile(`^column (".*?") receives ambiguous `), func(name string) notice.Subject { return notice.Subject{Column: name} }},
	{notice.UnknownField, regexp.MustCompile(`^messages of type (\S+) contain field number `), func(name string) notice.Subject { return notice.Subject{Field: name} }},
	{notice.SchemaHistory, regexp.MustCompile(`^(the schema registry) does not list `), func(string) notice.Subject { return notice.Subject{} }},
}

func (m misread) mappingNotices() (notices []notice.Lasting) {
	for _, text := range m.Texts {
		notices = append(notices, notice.Lasting{Notice: misreadNotice(text)})
	}
	return notices
}

// misreadNotice gives a stored text the code and subject that the mapping would give it today, so
// that the same records do not add a second notice.
func misreadNotice(text string) notice.Notice {
	for _, f := range misreadForms {
		match := f.form.FindStringSubmatch(text)
		if match == nil {
			continue
		}
		name, err := strconv.Unquote(match[1])
		if err != nil {
			name = match[1]
		}
		return notice.Notice{Code: f.code, Subject: f.subject(name), Message: text}
	}
	return notice.Notice{Code: notice.SinkDestination, Message: text}
}

func (m misread) sinkNotices() (notices []notice.Lasting) {
	var undecoded undecodedByHTTP
	if json.Unmarshal([]byte(m.Sink), &undecoded) != nil {
		return nil
	}
	for _, field := range undecoded.Fields {
		notices = append(notices, notice.Lasting{Notice: notice.SentWithoutSchema(field), Until: undecoded.Last.Add(time.Hour)})
	}
	return notices
}
