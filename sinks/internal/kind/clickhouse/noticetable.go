package clickhouse

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"forebay/sinks/internal/bulk"
)

const (
	noticeTableName = "forebay_notices"
	// noticeTableSQL has no version column, so the last INSERT for a key wins whatever the clocks say.
	noticeTableSQL = "CREATE TABLE IF NOT EXISTS %s (target String, sink String, cause String, subject String, detail String, " +
		"text String, seen UInt32) ENGINE = ReplacingMergeTree() ORDER BY (target, sink, cause, subject)"
	// maxStoredFindings bounds the rows that are read for one sink.
	maxStoredFindings = 1000
)

// noticeTable keeps a sink's findings in a table beside the sink's own, where the next leader of
// any lane reads them. The table is created for the first finding. One goroutine uses a noticeTable
// at a time.
type noticeTable struct {
	server  server
	notices *notices
	sink    string
	// loaded is true once the table has been read since the sink was opened.
	loaded bool
	// due is the time of the next reading, and of the next attempt after the server has refused one.
	due     time.Time
	refused bool
}

// storedFinding is a row of the table.
type storedFinding struct {
	Target string `json:"target"`
	Sink   string `json:"sink"`
	finding
}

func (t *noticeTable) name() tableName { return tableName{t.server.table().database, noticeTableName} }

func (t *noticeTable) open(sink string) {
	t.sink, t.loaded, t.refused = sink, false, false
}

// isBehind tells whether the table has yet to be read, or lacks a finding.
func (t *noticeTable) isBehind() bool { return !t.loaded || len(t.notices.unsaved()) > 0 }

// sync saves the new findings, and reads those of other lanes and of earlier leaders. A warning must
// not stop delivery, so after a failure the findings stay in memory, and a later call retries.
func (t *noticeTable) sync(ctx context.Context, c *capabilities, applies func(finding) bool) {
	isDue := !t.loaded || (time.Now().After(t.due) && t.notices.hasFindings())
	unsaved := t.notices.unsaved()
	if !isDue && (len(unsaved) == 0 || t.refused) {
		return
	}
	err := t.save(ctx, unsaved)
	if isOutage(err) {
		return
	}
	stored, unread := t.load(ctx, c)
	if isOutage(unread) {
		return
	}
	t.notices.adopt(slices.DeleteFunc(stored, func(f finding) bool { return f.isOver(applies) }))
	err = cmp.Or(err, unread)
	t.loaded, t.refused, t.due = true, err != nil, time.Now().Add(introspectEvery)
	t.notices.setCaveat(t.caveat(err))
}

func (t *noticeTable) caveat(err error) string {
	const lost = ". This warning will not survive a restart, because "
	switch code, _ := exceptionOf(err); {
	case err == nil:
		return ""
	case code == accessDenied:
		return fmt.Sprintf(lost+"the user is missing the CREATE TABLE, INSERT or SELECT privilege on %s", t.name())
	}
	return fmt.Sprintf(lost+"it cannot be stored in %s: %v", t.name(), judge(err))
}

func (t *noticeTable) save(ctx context.Context, findings []finding) error {
	if len(findings) == 0 {
		return nil
	}
	var rows bytes.Buffer
	for _, f := range findings {
		if err := json.NewEncoder(&rows).Encode(storedFinding{t.server.table().name, t.sink, f}); err != nil {
			return err
		}
	}
	// A finding that returns must replace its end, although its row is the same as before.
	insert := url.Values{"query": {"INSERT INTO " + t.name().String() + " FORMAT JSONEachRow"}, "insert_deduplicate": {"0"}}
	err := t.server.execute(ctx, insert, rows.Bytes())
	if code, _ := exceptionOf(err); code == unknownTable {
		if err := t.server.execute(ctx, nil, fmt.Appendf(nil, noticeTableSQL, t.name())); err != nil {
			return err
		}
		err = t.server.execute(ctx, insert, rows.Bytes())
	}
	if err == nil {
		t.notices.markSaved(findings)
	}
	return err
}

func (t *noticeTable) load(ctx context.Context, c *capabilities) (stored []finding, err error) {
	// A SELECT from a missing table would leave an error in the server's log at each start.
	_, err = t.server.define(ctx, t.name(), c)
	if errors.Is(err, errHidden) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	answer, err := t.server.client.Do(ctx, query(fmt.Sprintf(
		"SELECT cause, subject, detail, text, seen FROM %s FINAL WHERE target = %s AND sink = %s ORDER BY seen DESC LIMIT %d FORMAT JSONEachRow",
		t.name(), quote(t.server.table().name, "'"), quote(t.sink, "'"), maxStoredFindings)))
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(answer) {
		var f finding
		if json.Unmarshal(line, &f) != nil {
			return nil, fmt.Errorf("unexpected response %s", bulk.Quote(string(line)))
		}
		stored = append(stored, f)
	}
	return stored, nil
}
