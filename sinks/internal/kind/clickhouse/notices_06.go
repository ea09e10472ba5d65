package clickhouse

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"forebay/internal/notice"
	"forebay/internal/typed/infer"
)

const (
	// maxImported bounds the rows that are read for one sink.
	maxImported = 1000
	// longNames is a cause, and the basis of its notice, which names no field.
	longNames = "long names"
)

// rowOf06 is a row of forebay_notices, the table in which version 0.6 saved its warnings.
type rowOf06 struct {
	Cause, Subject, Detail string
	// Text is "" if the warning has ended.
	Text string
	// Seen is in seconds since 1970.
	Seen int64
}

// These patterns match the messages of version 0.6, which stored the subject of an incident only in
// its text. Do not update them when the current messages change.
var (
	backwardOf06 = regexp.MustCompile(`: timestamps in topic (.*) go backward, `)
	repeatsOf06  = regexp.MustCompile(`^table (.*) may contain duplicate rows: `)
)

func (k *sink) importNotices(ctx context.Context, c *capabilities) error {
	target := k.server.table()
	store := tableName{target.database, "forebay_notices"}
	// A SELECT from a missing table would leave an error in the server's log at each start.
	_, err := k.server.define(ctx, store, c)
	if errors.Is(err, errHidden) {
		return nil
	}
	if err != nil {
		return err
	}
	response, err := k.server.client.Do(ctx, query(fmt.Sprintf(
		"SELECT cause, subject, detail, text, seen FROM %s FINAL WHERE target = %s AND sink = %s ORDER BY seen DESC LIMIT %d FORMAT JSONEachRow",
		store, quote(target.name, "'"), quote(k.name, "'"), maxImported)))
	if err != nil {
		return err
	}
	for line := range bytes.Lines(response) {
		var row rowOf06
		if json.Unmarshal(line, &row) != nil || row.Text == "" {
			continue
		}
		if n, isKnown := row.notice(k.server.settings); isKnown {
			k.notices.Import(n)
		}
	}
	return nil
}

// notice returns the code, subject and basis that the same records would give today.
func (r rowOf06) notice(s *Settings) (_ notice.Lasting, isKnown bool) {
	stored := func(code notice.Code, subject notice.Subject) notice.Lasting {
		return notice.Lasting{Notice: notice.Notice{Code: code, Subject: subject, Message: r.Text}, Basis: r.Detail}
	}
	column, seen := notice.Subject{Table: s.Table, Column: r.Subject}, time.Unix(r.Seen, 0)
	switch r.Cause {
	case "narrow":
		return stored(notice.ColumnTooNarrow, column), true
	case "zone":
		return stored(notice.TimeZone, column), true
	case "key":
		return stored(notice.KeyMismatch, notice.Subject{Table: r.Subject}), true
	case "unstored": // 0.6 reported only the fields for which addColumns had failed
		return unstoredNotice(s, r.Subject, unstoredBasis{isRejected: true}), true
	case longNames:
		n := unstoredNotice(s, "", unstoredBasis{})
		n.Message, n.Basis = fmt.Sprintf("fields with names longer than %d bytes are not being stored", infer.MaxName), longNames
		return n, true
	case "version":
		return incident(r.versionProblem().notice(s.Table, r.Detail), r.Detail, seen), true
	case "repeats":
		if match := repeatsOf06.FindStringSubmatch(r.Text); match != nil {
			return incident(stored(notice.DuplicatesPossible, notice.Subject{Table: match[1]}).Notice, expirySetting, seen), true
		}
	}
	return notice.Lasting{}, false
}

func (r rowOf06) versionProblem() versionProblem {
	if match := backwardOf06.FindStringSubmatch(r.Text); match != nil {
		return versionProblem{fault: goesBackward, topic: match[1]}
	}
	if strings.Contains(r.Text, ": a delete has no value for ") {
		return versionProblem{fault: missingInDelete}
	}
	return versionProblem{fault: partlyGiven}
}

func isLongNamesOf06(n notice.Lasting) bool {
	return n.Code == notice.UnstoredField && n.Basis == longNames
}
