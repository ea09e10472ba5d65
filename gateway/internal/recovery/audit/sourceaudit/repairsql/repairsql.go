// Package repairsql writes the statements that repair a copy: deletes for its stale rows, and signals
// that make Debezium send rows again. It runs nothing.
package repairsql

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"

	"forebay/gateway/internal/recovery/audit/sourceaudit/dbengine"
	"forebay/gateway/internal/recovery/audit/sourceaudit/recheck"
	"forebay/gateway/internal/recovery/audit/sourceaudit/tablediff"
)

const (
	// maxSignalBytes is the size of the column "data" in the signal table that Debezium documents.
	maxSignalBytes = 2048
	// maxSignals bounds the signals for one table. One snapshot of the whole table replaces more.
	maxSignals    = 20
	rowsPerDelete = 500
)

// Deletes returns the statements that remove a table's stale and repeated rows from the copy, or mark
// them as deleted. They skip a row that has changed since the audit. ok is false if there are such rows,
// but triggers would fire.
func Deletes(r *recheck.Result) (statements []string, ok bool) {
	side := &r.Copy
	for rows := range slices.Chunk(slices.Concat(r.Stale.Rows, r.Repeated.Rows), rowsPerDelete) {
		var hashes []string
		for _, row := range rows {
			hashes = append(hashes, string(row.Copy))
		}
		change := "DELETE FROM " + side.Table.From
		if side.Deleted != "" {
			change = "UPDATE " + side.Table.From + " SET " + side.Deleted + " = TRUE"
		}
		statements = append(statements, fmt.Sprintf("%s WHERE %s AND %s IN (%s)", change, side.Among(recheck.KeysOf(rows)), side.Hash, strings.Join(hashes, ", ")))
	}
	if len(statements) == 0 {
		return nil, true
	}
	if statements, ok = side.DB.Isolate(side.Table, statements); !ok {
		return nil, false
	}
	return statements, true
}

// Signals returns the statements that request a snapshot of the keys that differ. That includes the stale
// keys, in case one has returned with the same values before its delete runs. signalTable is quoted.
func Signals(r *recheck.Result, signalTable string) (statements []string) {
	db := r.Source.DB
	all := filteredSignals(r)
	if all == nil {
		for _, table := range r.Captured {
			all = append(all, signalData([]dbengine.Name{table}, ""))
		}
	}
	for _, data := range all {
		statements = append(statements, fmt.Sprintf("INSERT INTO %s (id, type, data) VALUES (%s, 'execute-snapshot', %s)", signalTable, db.NewUUID(), db.Literal(data)))
	}
	return statements
}

// filteredSignals returns nil if the whole table is needed.
func filteredSignals(r *recheck.Result) (all []string) {
	var keys []tablediff.Key
	for _, group := range []*recheck.Group{&r.Absent, &r.Changed, &r.Stale, &r.Repeated} {
		if group.Count > int64(min(len(group.Rows), recheck.MaxKeys)) {
			return nil
		}
		keys = append(keys, recheck.KeysOf(group.Rows)...)
	}
	if r.HasMore || r.KeyNeedsUTC {
		return nil
	}
	for len(keys) > 0 {
		data := func(n int) string { return signalData(r.Captured, r.Source.Among(keys[:n])) }
		fitting := sort.Search(len(keys), func(i int) bool { return len(data(i+1)) > maxSignalBytes })
		if fitting == 0 || len(all) == maxSignals {
			return nil
		}
		all, keys = append(all, data(fitting)), keys[fitting:]
	}
	return all
}

// signalData returns the JSON of an execute-snapshot signal. filter is an SQL condition, or "".
func signalData(tables []dbengine.Name, filter string) string {
	type condition struct {
		Collection string `json:"data-collection"`
		Filter     string `json:"filter"`
	}
	signal := struct {
		Collections []string    `json:"data-collections"`
		Type        string      `json:"type"`
		Conditions  []condition `json:"additional-conditions,omitempty"`
	}{Type: "incremental"}
	for _, table := range tables {
		collection := quoted(table.Schema) + "." + quoted(table.Table)
		signal.Collections = append(signal.Collections, collection)
		if filter != "" {
			signal.Conditions = append(signal.Conditions, condition{Collection: collection, Filter: filter})
		}
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(signal) // these types always encode
	return strings.TrimSpace(text.String())
}

var plainName = regexp.MustCompile(`^\w+$`)

// quoted writes a name as Debezium expects it in a signal.
func quoted(name string) string {
	if plainName.MatchString(name) {
		return name
	}
	return `"` + name + `"`
}
