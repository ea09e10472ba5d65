package iceberg

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"forebay/sinks/internal/kind/iceberg/catalog"
)

// Properties of a table, from Iceberg's configuration.
const (
	deletesMetadataKey = "write.metadata.delete-after-commit.enabled"
	maxSnapshotAgeKey  = "history.expire.max-snapshot-age-ms"
	minSnapshotsKey    = "history.expire.min-snapshots-to-keep"
)

// warnMetadataBytes is half of what AWS Glue accepts.
const warnMetadataBytes = 10_000_000

// growth says how a table's metadata has outgrown what is healthy, or returns "".
func (t *table) growth(m *catalog.Metadata) string {
	const advice = "set or shorten keepSnapshots, or run expire_snapshots in Spark. A longer gather.time makes fewer snapshots"
	switch {
	case m.Bytes > warnMetadataBytes:
		return fmt.Sprintf("the table %s has %d MB of metadata, which each commit writes anew, and AWS Glue refuses more than 20: %s", t.name, m.Bytes/1e6, advice)
	case len(m.Snapshots) > t.warnSnapshots:
		return fmt.Sprintf("the table %s has more than %d snapshots, which slows every commit and query: %s", t.name, t.warnSnapshots, advice)
	}
	return ""
}

// neglect says why nobody cleans up after the commits, or returns "".
func (t *table) neglect(m *catalog.Metadata) string {
	switch key := expiryProperty(m.Properties); {
	case t.service == catalog.S3Tables && key != "":
		return fmt.Sprintf("the table %s has the property %s, with which %s expires no snapshots: unset it", t.name, key, t.service)
	case t.service == "" && !m.IsNessie() && m.Properties[deletesMetadataKey] == "":
		return fmt.Sprintf("the table %s keeps every old metadata file, which soon takes more room than its rows: "+
			"set its property %s to true, or to false if you want them", t.name, deletesMetadataKey)
	}
	return ""
}

func expiryProperty(properties map[string]string) string {
	for _, key := range []string{maxSnapshotAgeKey, minSnapshotsKey} {
		if properties[key] != "" {
			return key
		}
	}
	return ""
}

// notices lists what an operator should do about the table. Any goroutine may call it.
func (t *table) notices() []string {
	return slices.DeleteFunc([]string{t.grown.get(), t.neglected.get(), t.expiry.trouble.get()}, func(text string) bool { return text == "" })
}

// findingsKey is the property that saves a lane's warnings about reset columns and keys.
func findingsKey(lane uint32) string { return fmt.Sprint(ownPrefix, "warnings.", lane) }

// findingsUpdates returns what a commit must add to save the findings of a change.
func (v *view) findingsUpdates(c change) []catalog.Update {
	key := findingsKey(c.lane)
	switch {
	case c.findings == nil || *c.findings == v.Properties[key]:
		return nil
	case *c.findings == "":
		return []catalog.Update{catalog.RemoveProperties(key)}
	}
	return []catalog.Update{catalog.SetProperties(map[string]string{key: *c.findings})}
}

// notice is a text for the status, or "". It is safe for concurrent use.
type notice struct{ text atomic.Pointer[string] }

func (n *notice) set(text string) { n.text.Store(&text) }

func (n *notice) get() string {
	if text := n.text.Load(); text != nil {
		return *text
	}
	return ""
}

// serviceWarnings lists the settings that a hosted catalog does not take well.
func (s *Settings) serviceWarnings() (all []string) {
	service := s.Service()
	if key := expiryProperty(s.Properties); service == catalog.S3Tables && key != "" {
		all = append(all, fmt.Sprintf("%s expires no snapshots of a table with %s: take it out of properties", service, key))
	}
	if service != "" && s.KeepSnapshots > 0 {
		all = append(all, fmt.Sprintf("%s expires snapshots by itself, and may not let the sink delete files: take keepSnapshots out", service))
	}
	transforms := func(entry string) bool { return strings.Contains(entry, "(") && !strings.HasPrefix(entry, "identity(") }
	if i := slices.IndexFunc(s.PartitionBy, transforms); service == catalog.Unity && i >= 0 {
		all = append(all, fmt.Sprintf("the managed tables of %s take no %s in partitionBy: name a plain column, or leave the key out", service, s.PartitionBy[i]))
	}
	return all
}
