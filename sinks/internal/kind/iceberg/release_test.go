package iceberg

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/catalog"
)

// upsertsData holds a table that two lanes of 0.5 have filled by upsertsBeforeCompaction, compacted,
// and changed by upsertsAfterCompaction. The folder "table" has its files, and catalogFile its
// metadata. makeUpsertsData wrote it in the sources of 0.5. Never change this archive.
const (
	upsertsData = "testdata/upserts-0.5.zip"
	catalogFile = "catalog.json"
)

// upsertsLocation names a folder in the working directory. Manifests and delete files contain
// absolute locations, and this one lets a test use them in any directory without rewriting them.
const upsertsLocation = "file:///proc/self/cwd/table"

// rowChange sets the column v in the rows first to last, or deletes those rows if v is empty.
type rowChange struct {
	lane        uint32
	first, last int
	v           string
}

// Each change is one batch.
var (
	upsertsBeforeCompaction = []rowChange{
		{0, 0, 29, "a"}, {1, 100, 119, "a"}, {0, 0, 3, "b"}, {1, 100, 102, ""}, {0, 10, 12, ""}, {0, 30, 33, "b"},
	}
	upsertsAfterCompaction = []rowChange{{0, 3, 5, "c"}, {1, 110, 111, ""}, {1, 120, 121, "c"}}
)

// keyedRows is the expected content of a table: the column v by id.
type keyedRows map[int]string

// apply changes the rows, and returns the records that do the same to a table.
func (rows keyedRows) apply(c rowChange) (lines []string) {
	for id := c.first; id <= c.last; id++ {
		if c.v == "" {
			delete(rows, id)
			lines = append(lines, fmt.Sprintf(`{"id":%d}|`, id))
		} else {
			rows[id] = c.v
			lines = append(lines, fmt.Sprintf(`{"id":%d,"v":%q}`, id, c.v))
		}
	}
	return lines
}

func (rows keyedRows) String() string {
	var lines []string
	for id, v := range rows {
		lines = append(lines, fmt.Sprint(id, ",", v))
	}
	slices.Sort(lines)
	return strings.Join(lines, " ")
}

// releaseLake is a table at upsertsLocation, with the sinks of its two lanes.
type releaseLake struct {
	*lake
	lanes [2]*Sink
	want  keyedRows
}

// newReleaseLake changes to an empty working directory until the test ends.
func newReleaseLake(t *testing.T) *releaseLake {
	t.Chdir(t.TempDir())
	l := keyedLake(t)
	l.settings.Table, l.settings.Location = "db.upserts", upsertsLocation
	l.settings.PartitionBy = []string{"bucket(2, id)"}
	l.other = l.sink().table
	return &releaseLake{lake: l, want: keyedRows{}}
}

// deliverChanges compares the whole table after each batch.
func (l *releaseLake) deliverChanges(changes ...rowChange) {
	l.t.Helper()
	for _, c := range changes {
		if refused := l.send(l.lanes[c.lane], l.want.apply(c)...); len(refused) > 0 {
			l.t.Fatalf("%+v is refused: %q", c, refused)
		}
		l.hasLines("id,v", l.want.String())
	}
}

// compactAll leaves one data file in each of the two partitions.
func (l *releaseLake) compactAll() {
	l.t.Helper()
	for _, s := range l.lanes {
		l.compactLater(s)
	}
	l.hasFiles(l.lanes[0], 2)
	l.hasLines("id,v", l.want.String())
}

func TestACompactedUpsertTableOfAnEarlierReleaseContinues(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the locations in the stored table need /proc")
	}
	archivePath, err := filepath.Abs(upsertsData)
	check(t, err)
	if _, err := os.Stat(archivePath); err != nil && os.Getenv("FOREBAY_MAKE_DATA") != "" {
		makeUpsertsData(t, archivePath)
	}
	l := newReleaseLake(t)
	l.restore(archivePath)
	next := [2]uint64{1, 1}
	for _, c := range slices.Concat(upsertsBeforeCompaction, upsertsAfterCompaction) {
		l.want.apply(c)
		next[c.lane]++
	}
	l.hasLines("id,v", l.want.String())
	l.hasMergedFilesAndDeletes()

	// Lane 0 repeats its last batch, as after a crash. Other content shows that it is not applied.
	l.lanes = [2]*Sink{l.open(at(0, next[0]-1)), l.open(at(1, next[1]))}
	l.deliver(l.lanes[0], next[0]-1, `{"id":0,"v":"repeated"}`)
	l.hasLines("id,v", l.want.String())

	// These meet rows in merged files, rows in later files, and rows that are already deleted.
	l.deliverChanges(rowChange{0, 2, 6, "d"}, rowChange{1, 109, 112, ""}, rowChange{0, 11, 14, "d"}, rowChange{1, 121, 121, ""})
	l.compactAll()
	l.deliverChanges(rowChange{0, 0, 4, ""}, rowChange{1, 100, 105, "e"})
	l.hasNoOrphans()
}

func (l *releaseLake) hasMergedFilesAndDeletes() {
	l.t.Helper()
	var merged, deletes int
	for _, entry := range l.read().Entries {
		switch file := entry.DataFile(); {
		case file.ContentType() == iceberg.EntryContentPosDeletes:
			deletes++
		case strings.HasPrefix(path.Base(file.FilePath()), "merged-"):
			merged++
		}
	}
	if merged == 0 || deletes == 0 {
		l.t.Fatalf("the table has %d merged files and %d delete files, want some of each", merged, deletes)
	}
}

// restore unpacks an archive into the working directory, and registers its table.
func (l *releaseLake) restore(archivePath string) {
	l.t.Helper()
	archive, err := zip.OpenReader(archivePath)
	check(l.t, err)
	defer func() { _ = archive.Close() }()
	check(l.t, os.CopyFS(".", archive))
	text, err := os.ReadFile(catalogFile)
	check(l.t, err)
	var m catalog.Metadata
	check(l.t, json.Unmarshal(text, &m))
	l.fake.SetTable(l.settings.Table, &m)
}

func makeUpsertsData(t *testing.T, archivePath string) {
	l := newReleaseLake(t)
	l.lanes = [2]*Sink{l.open(at(0, 1)), l.open(at(1, 1))}
	l.deliverChanges(upsertsBeforeCompaction...)
	l.compactAll()
	l.deliverChanges(upsertsAfterCompaction...)

	text, err := json.Marshal(l.fake.Table(l.settings.Table))
	check(t, err)
	check(t, os.WriteFile(catalogFile, text, 0o600))
	file, err := os.Create(archivePath)
	check(t, err)
	w := zip.NewWriter(file)
	check(t, w.AddFS(os.DirFS(".")))
	check(t, errors.Join(w.Close(), file.Close()))
}
