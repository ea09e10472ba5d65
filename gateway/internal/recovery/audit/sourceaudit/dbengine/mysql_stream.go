package dbengine

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The binary log is searched in pages, and up to a limit.
const binlogPage, binlogPages = 2000, 50

func (mysql) Mark(ctx context.Context, db *DB) (Mark, error) {
	rows, err := db.Query(ctx, "SELECT CAST(CEIL(UNIX_TIMESTAMP(NOW(6)) * 1000) AS SIGNED)")
	if err != nil {
		return Mark{}, err
	}
	now, err := strconv.ParseInt(rows[0][0], 10, 64)
	return Mark{Time: now}, err
}

// Stream cannot rely on the dump threads alone. They do not say which client is Debezium, and they
// outlive a killed client until a write fails. So it also searches the log for changes that Kafka lacks.
func (m mysql) Stream(ctx context.Context, db *DB, q *StreamQuery) (Stream, error) {
	threads, err := db.Query(ctx, "SELECT state LIKE '%has sent all binlog%' FROM information_schema.PROCESSLIST WHERE command LIKE 'Binlog Dump%'")
	if err != nil {
		return Stream{}, err
	}
	stream := Stream{IsAttached: len(threads) > 0}
	switch {
	case !stream.IsAttached:
		stream.Obstacle = "no client is reading the source's binary log, so Debezium is down, is taking its snapshot, or reads another server " +
			"(or the user lacks the privilege PROCESS)"
	case q.OnlyAttached:
		return stream, nil
	case slices.ContainsFunc(threads, func(row []string) bool { return row[0] != "1" }):
		stream.Obstacle = "a client has not read the source's binary log to its end"
	default:
		stream.Obstacle, err = m.findUnsent(ctx, db, q)
	}
	return stream, err
}

// findUnsent describes the first change of a captured table after the newest event in Kafka, or returns "".
func (m mysql) findUnsent(ctx context.Context, db *DB, q *StreamQuery) (string, error) {
	logs, err := db.Query(ctx, "SHOW BINARY LOGS")
	if err != nil {
		return "", err
	}
	at := q.Newest
	// If the file of that event is gone, all files that remain are newer.
	if first := slices.IndexFunc(logs, func(row []string) bool { return row[0] == at.File }); first >= 0 {
		logs = logs[first:]
	} else if at.File == "" {
		return "", nil
	} else {
		at = BinlogPosition{}
	}
	captured := map[string]bool{}
	for _, name := range q.Tables {
		captured["("+name.String()+")"] = true
	}
	for page := 0; page < binlogPages && len(logs) > 0; page++ {
		events, err := db.Query(ctx, fmt.Sprintf("SHOW BINLOG EVENTS IN %s FROM %d LIMIT %d", m.Literal(logs[0][0]), at.Offset, binlogPage))
		if err != nil {
			return "", err
		}
		for _, event := range events {
			kind, info := event[2], event[5]
			if kind == "Xid" || (kind == "Query" && info == "COMMIT") {
				at.InTransaction = false
			}
			if kind == "Table_map" && !at.InTransaction && captured[info[max(strings.IndexByte(info, '('), 0):]] {
				return fmt.Sprintf("Debezium has not sent the change at position %s of %s", event[1], event[0]), nil
			}
		}
		if len(events) < binlogPage {
			logs, at = logs[1:], BinlogPosition{}
		} else if at.Offset, err = strconv.ParseInt(events[len(events)-1][4], 10, 64); err != nil {
			return "", err
		}
	}
	return "", nil
}
