package draft

import (
	"path"
	"strconv"

	"github.com/apache/iceberg-go"

	"forebay/internal/base/release"
	"forebay/sinks/internal/kind/iceberg/catalog"
)

// tally counts files, rows and bytes under the names that a snapshot summary uses.
type tally map[string]int64

func (t tally) add(content iceberg.ManifestEntryContent, rows, size int64) {
	t["files-size"] += size
	if content == iceberg.EntryContentData {
		t["data-files"]++
		t["records"] += rows
		return
	}
	t["delete-files"]++
	kind := "position"
	if content == iceberg.EntryContentEqDeletes {
		kind = "equality"
	}
	t[kind+"-delete-files"]++
	t[kind+"-deletes"] += rows
}

func (d *Draft) operation() string {
	switch {
	case d.IsCompaction:
		return "replace"
	case len(d.Edits) > 0:
		return "overwrite"
	}
	return "append"
}

// summarize returns the standard entries of a snapshot summary. Query engines plan with the totals,
// so a total that the parent lacks is omitted instead of guessed.
func (d *Draft) summarize(parent *catalog.Snapshot) map[string]string {
	added := tally{}
	removed := tally{}
	folders := map[string]bool{}
	for _, f := range d.added() {
		added.add(f.ContentType(), f.Count(), f.FileSizeBytes())
		folders[path.Dir(f.FilePath())] = true
	}
	for _, f := range d.removed() {
		removed.add(f.Content, f.Rows, f.Size)
		folders[path.Dir(f.Location)] = true
	}
	summary := map[string]string{
		"operation": d.operation(), "changed-partition-count": strconv.Itoa(len(folders)),
		"engine-name": "forebay", "engine-version": release.Version,
	}
	for name, n := range added {
		summary["added-"+name] = strconv.FormatInt(n, 10)
	}
	for name, n := range removed {
		verb := "removed-"
		if name == "data-files" || name == "records" {
			verb = "deleted-"
		}
		summary[verb+name] = strconv.FormatInt(n, 10)
	}
	for _, name := range []string{"data-files", "records", "files-size", "delete-files", "position-deletes", "equality-deletes"} {
		before := "0"
		if parent != nil {
			before = parent.Summary["total-"+name]
		}
		if n, err := strconv.ParseInt(before, 10, 64); err == nil && n >= removed[name] {
			summary["total-"+name] = strconv.FormatInt(n+added[name]-removed[name], 10)
		}
	}
	return summary
}
