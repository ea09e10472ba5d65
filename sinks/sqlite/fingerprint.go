package sqlite

import (
	"context"
	"crypto/sha256"

	"forebay/sinks/sqlsink"
)

var _ sqlsink.Fingerprinter = (*session)(nil)

// definitionsSQL returns the statements that define each table, with its indexes and triggers. It
// leaves out views and virtual tables, whose columns depend on more than their own statements.
// PRAGMA schema_version would be cheaper, but a rollback lets the next change reuse its number.
const definitionsSQL = `SELECT tbl_name, group_concat(quote(name) || quote(sql)) FROM sqlite_schema
	WHERE ?1 IS NULL OR tbl_name = ?1 COLLATE NOCASE
	GROUP BY tbl_name COLLATE NOCASE HAVING max(type = 'table' AND rootpage > 0)`

// DescribeWithFingerprint implements [sqlsink.Fingerprinter]. It needs no lock, because the
// transaction already excludes all other writers of the file.
func (ses *session) DescribeWithFingerprint(ctx context.Context, table string) (*sqlsink.Stored, string, error) {
	fingerprints, err := ses.Fingerprints(ctx, []string{table})
	if err != nil {
		return nil, "", err
	}
	stored, err := ses.Describe(ctx, table)
	return stored, fingerprints[0], err
}

// Fingerprints implements [sqlsink.Fingerprinter] with one query.
func (ses *session) Fingerprints(_ context.Context, tables []string) ([]string, error) {
	var only *string
	if len(tables) == 1 {
		only = &tables[0]
	}
	rows, err := ses.Query(uncancelled(), definitionsSQL, only)
	if err != nil {
		return nil, err
	}
	definitions := make(map[string]string, len(rows))
	for _, row := range rows {
		definitions[sqlsink.LowerASCII(row[0])] = row[1]
	}
	fingerprints := make([]string, len(tables))
	for i, table := range tables {
		if definition, found := definitions[sqlsink.LowerASCII(table)]; found {
			sum := sha256.Sum256([]byte(definition))
			fingerprints[i] = string(sum[:])
		}
	}
	return fingerprints, nil
}
