package iceberg

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"forebay/internal/notice"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/expiry"
	"forebay/sinks/internal/tablename"
)

// deletesMetadataKey is the table property that makes the catalog delete old metadata files.
const deletesMetadataKey = "write.metadata.delete-after-commit.enabled"

// warnMetadataBytes is half of the metadata size that AWS Glue accepts.
const warnMetadataBytes = 10_000_000

// growthNotice returns a notice if the table's metadata has grown too large, or else nil.
func (t *table) growthNotice(m *catalog.Metadata) *notice.Notice {
	const next = "Set or reduce keepSnapshots, or run expire_snapshots in Spark. Increasing gather.time also creates fewer snapshots"
	switch {
	case m.Bytes > warnMetadataBytes:
		return t.notice(notice.MetadataGrowth,
			fmt.Sprintf("table %s has %d MB of metadata, which every commit rewrites, and AWS Glue rejects more than 20 MB", t.name, m.Bytes/1e6), next)
	case len(m.Snapshots) > t.warnSnapshots:
		return t.notice(notice.MetadataGrowth,
			fmt.Sprintf("table %s has more than %d snapshots, which slows down every commit and query", t.name, t.warnSnapshots), next)
	}
	return nil
}

// cleanupNotice returns a notice if nothing removes the table's old snapshots or metadata files, or
// else nil.
func (t *table) cleanupNotice(m *catalog.Metadata) *notice.Notice {
	switch key := expiryProperty(m.Properties); {
	case t.service == catalog.S3Tables && key != "":
		return t.notice(notice.MetadataGrowth,
			fmt.Sprintf("table %s has the property %s, which stops %s from expiring snapshots", t.name, key, t.service), "Unset the property")
	case t.service == "" && !m.IsNessie() && m.Properties[deletesMetadataKey] == "":
		return t.notice(notice.MetadataGrowth,
			fmt.Sprintf("table %s keeps every old metadata file, and these files will soon use more storage than its rows", t.name),
			"Set the table property "+deletesMetadataKey+" to true, or to false if you want to keep the files")
	}
	return nil
}

func expiryProperty(properties map[string]string) string {
	for _, key := range []string{expiry.MaxSnapshotAgeKey, expiry.MinSnapshotsKey} {
		if properties[key] != "" {
			return key
		}
	}
	return ""
}

func (t *table) notice(code notice.Code, message, next string) *notice.Notice {
	return &notice.Notice{Code: code, Subject: notice.Subject{Table: t.name}, Message: message, Next: next}
}

// standingNotices returns the current notices about the table. Any goroutine may call it.
func (t *table) standingNotices() []notice.Notice {
	return slices.Concat(t.oversized.list(), t.uncleaned.list(), t.expiry.Notices())
}

// NoticeSet implements [notice.Reporter].
func (s *Sink) NoticeSet() *notice.Set { return s.notices }

// reportTo makes a new sink store its lasting notices in the given set.
func (s *Sink) reportTo(set *notice.Set) {
	s.notices = set
	s.rows.ReportTo(set, s.table.name)
}

func (s *Sink) standingNotices() []notice.Notice {
	return slices.Concat(s.rows.StandingNotices(), s.table.standingNotices(), s.compactor.trouble.list(), s.slowScan.list())
}

// condition holds a standing notice, or nil. It is safe for concurrent use.
type condition struct{ atomic.Pointer[notice.Notice] }

func (c *condition) list() []notice.Notice {
	if n := c.Load(); n != nil {
		return []notice.Notice{*n}
	}
	return nil
}

// serviceWarnings warns about settings that are known to cause problems with a hosted catalog.
func (s *Settings) serviceWarnings() (all []string) {
	service := s.Service()
	if key := expiryProperty(s.Properties); service == catalog.S3Tables && key != "" {
		all = append(all, fmt.Sprintf("%s does not expire the snapshots of a table that has the property %s; remove it from properties", service, key))
	}
	if service != "" && s.KeepSnapshots > 0 {
		all = append(all, fmt.Sprintf("%s expires snapshots automatically and may not allow the sink to delete files; remove keepSnapshots", service))
	}
	transforms := func(entry string) bool {
		return strings.Contains(entry, "(") && !strings.HasPrefix(entry, "identity(")
	}
	if i := slices.IndexFunc(s.PartitionBy, transforms); service == catalog.Unity && i >= 0 {
		all = append(all, fmt.Sprintf("managed tables in %s do not support %s in partitionBy; partition by a plain column, or remove partitionBy", service, s.PartitionBy[i]))
	}
	if service == catalog.Unity && s.Upserts() {
		all = append(all, fmt.Sprintf(`%s does not support the position deletes that mode = "upsert" writes, so commits may fail, or queries may return replaced rows; `+
			"append the changes instead, and apply them with MERGE in Databricks", service))
	}
	texts, _, _ := tablename.Split(s.Table)
	if s.forbidsName(strings.Join(texts, "")) {
		all = append(all, noHyphens+"; remove them from table")
	}
	if s.forbidsName(s.Ledger) {
		all = append(all, noHyphens+"; remove them from ledger")
	}
	return all
}

const noHyphens = string(catalog.S3Tables) + " does not allow hyphens in the names of tables and namespaces"

// forbidsName reports whether the catalog is known to reject a table's name.
func (s *Settings) forbidsName(table string) bool {
	return s.Service() == catalog.S3Tables && strings.Contains(table, "-")
}
