package iceberg

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"forebay/internal/test/icebergrows"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/expiry"
	"forebay/sinks/mapping"
	"forebay/sinks/sinktest"
)

// importFile adds a data file that another program has written.
func (l *lake) importFile(name string, content []byte, rows int64) (location string) {
	m := l.metadata()
	location = m.Location + "/data/" + name
	check(l.t, l.other.files.Put(l.t.Context(), location, content))
	f, err := iceberg.NewDataFileBuilder(*m.Spec(), iceberg.EntryContentData, location, iceberg.ParquetFile, nil, nil, nil, rows, int64(len(content)))
	check(l.t, err)
	l.addFile(iceberg.ManifestContentData, f.Build())
	return location
}

func TestAFileWithoutIDsIsReadThroughTheNameMapping(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	l.settings.Absent = datafile.Keep
	l.settings.Types = map[string]string{"id": "long", "v": "string", "tags": "list<string>"}
	s := l.open(at(0, 1))
	l.send(s, `{"id":1,"v":"own","tags":[]}`)
	type row struct {
		Unmapped string   `parquet:"unmapped"`
		Tags     []string `parquet:"tags,list"`
		Key      int64    `parquet:"former_id"`
	}
	var file bytes.Buffer
	check(t, parquet.Write(&file, []row{{"x", []string{"kept"}, 2}, {"y", []string{"copied"}, 3}}))
	l.importFile("imported.parquet", file.Bytes(), 2)
	says(t, s.Deliver(t.Context(), keyedBatch(s, `{"id":2,"v":"new"}`), sinktest.Accept), "no name mapping")

	names := l.metadata().Schema().NameMapping()
	for i := range names {
		if names[i].Names[0] == "id" {
			names[i].Names = append(names[i].Names, "former_id")
		}
	}
	text, err := json.Marshal(names)
	check(t, err)
	l.update(catalog.SetProperties(map[string]string{datafile.NameMappingKey: string(text)}))
	l.send(s, `{"id":2,"v":"new"}`)
	l.hasLines("id,v,tags.element", "1,own,- 2,new,kept 3,-,copied")
}

func (l *lake) addEqualityDelete(spec iceberg.PartitionSpec, partition map[int]any) {
	m := l.metadata()
	f, err := iceberg.NewDataFileBuilder(spec, iceberg.EntryContentEqDeletes, m.Location+"/data/"+rand.Text(), iceberg.ParquetFile, partition, nil, nil, 1, 100)
	check(l.t, err)
	l.addFile(iceberg.ManifestContentDeletes, f.EqualityFieldIDs([]int{1}).Build())
}

func TestAnEqualityDeleteAppliesOnlyToItsPartition(t *testing.T) {
	t.Parallel()
	l := keyedLake(t)
	l.settings.PartitionBy = []string{"day"}
	s := l.open(at(0, 1))
	l.send(s, `{"id":1,"day":"mon"}`)
	spec := *l.metadata().Spec()
	day := func(name string) map[int]any { return map[int]any{iceberg.PartitionDataIDStart: name} }
	l.addEqualityDelete(spec, day("tue"))
	l.send(s, `{"id":2,"day":"tue"}`)
	l.send(s, `{"id":2,"day":"tue","v":1}`)
	check(t, s.Watch(t.Context())) // it removes the spent delete, which the test's reader would reject
	l.summarySays("operation=replace removed-equality-delete-files=1")
	l.hasLines("id,v", "1,- 2,1")

	rollBack := l.checkpoint()
	for _, add := range []func(){
		func() { l.addEqualityDelete(spec, day("mon")) },
		func() {
			l.update(catalog.SetSpec(iceberg.NewPartitionSpec())...)
			l.addEqualityDelete(*l.metadata().Spec(), nil)
		},
	} {
		add()
		check(t, s.Watch(t.Context()))
		says(t, s.Deliver(t.Context(), keyedBatch(s, `{"id":3,"day":"wed"}`), sinktest.Accept), "rewrite-all")
		rollBack()
	}
}

func expiryOfRefs(t *testing.T, l *lake) {
	s := l.open(at(0, 1))
	l.deliver(s, 1, "a")
	l.nameMain("short", catalog.Ref{Type: "tag", MaxRefAgeMS: 1})
	l.deliver(s, 2, "b")
	l.nameMain("by-property", catalog.Ref{Type: "branch"})
	l.deliver(s, 3, "c")
	l.nameMain("long", catalog.Ref{Type: "tag", MaxRefAgeMS: time.Hour.Milliseconds()})
	l.update(catalog.SetProperties(map[string]string{expiry.MaxRefAgeKey: "1"}))
	l.deliver(s, 4, "d")
	l.deliverExpiring(s, 5, "e")
	if refs := slices.Sorted(maps.Keys(l.metadata().Refs)); !slices.Equal(refs, []string{"long", "main"}) {
		t.Errorf("the refs are %q", refs)
	}
	l.hasSnapshots(3)
	l.hasNoOrphans()
}

func TestExpiryRemovesStatisticsAndPublishedSnapshots(t *testing.T) {
	t.Parallel()
	l := newLake(t, "")
	s := l.open(at(0, 1))
	l.deliver(s, 1, "a")
	stage := func(id string) (snapshot int64) {
		rollBack := l.checkpoint()
		l.foreignAppend(func(s *catalog.Snapshot) { s.Summary["wap.id"], snapshot = id, s.ID })
		rollBack()
		return snapshot
	}
	picked, waiting := stage("picked"), stage("waiting")
	l.foreignAppend(func(s *catalog.Snapshot) { s.Summary["source-snapshot-id"] = fmt.Sprint(picked) })
	l.foreignAppend(func(s *catalog.Snapshot) { s.Summary["wap.id"] = "forwarded" })
	l.deliver(s, 2, "b")
	m := l.fake.Table(l.settings.Table)
	statistics := func(snapshot int64, name string) catalog.StatisticsFile {
		f := catalog.StatisticsFile{SnapshotID: snapshot, Path: m.Location + "/metadata/" + name}
		check(t, os.WriteFile(icebergrows.Path(f.Path), nil, 0o600))
		return f
	}
	m.Statistics = []catalog.StatisticsFile{statistics(picked, "old.stats"), statistics(m.Snapshots[0].ID, "shared.stats"), statistics(waiting, "shared.stats")}
	m.PartitionStatistics = []catalog.StatisticsFile{statistics(picked, "partitions.parquet")}
	l.fake.SetTable(l.settings.Table, m)
	l.deliverExpiring(s, 3, "c")
	l.hasSnapshots(3)
	if m = l.metadata(); m.Snapshots[0].ID != waiting || len(m.Statistics) != 1 || len(m.PartitionStatistics) != 0 {
		t.Errorf("the table has %+v and %+v", m.Snapshots[0], m.Statistics)
	}
	if left := l.orphans(); len(left) != 1 || !strings.HasSuffix(left[0], "shared.stats") {
		t.Errorf("besides the snapshots' files, the table has %q", left)
	}
}

func crashedCompaction(t *testing.T, l *lake) {
	l.settings.KeepSnapshots = sinks.Duration(time.Hour)
	for term, point := range []string{"create", "put", "commit", "answer"} {
		next := uint64(2*term + 1)
		s := l.open(inTerm(uint64(2*term+1), next))
		l.deliver(s, next, "a")
		l.deliver(s, next+1, "b")
		var isMerging, isDead bool
		intercept(s, func(_ context.Context, reached string) error {
			isMerging = isMerging || reached == "create"
			isDead = isDead || (isMerging && reached == point)
			if isDead {
				return sinktest.ErrCrashed
			}
			return nil
		})
		l.compactLater(s)
		if len(l.orphans()) == 0 {
			t.Fatalf("a crash at %s has left nothing", point)
		}
		l.compactLater(l.open(inTerm(uint64(2*term+2), next+2)))
		l.hasNoOrphans()
		l.hasAllFiles()
		l.has("value", slices.Repeat([]string{"a", "b"}, term+1)...)
	}
}

func TestADeposedLeaderLeavesItsSuccessorsCompactionAlone(t *testing.T) {
	t.Parallel()
	l := newLake(t, "")
	l.settings.KeepSnapshots = sinks.Duration(time.Hour)
	deposed, _ := l.twoFiles()
	stale, s := deposed.table.last.Load(), l.open(inTerm(2, 3))
	once(s, "commit", func() error {
		deposed.settings.Compact = true
		deposed.removeOrphans(t.Context(), stale)
		return nil
	})
	l.compactLater(s)
	l.hasFiles(s, 1)
	l.has("value", "a", "b", "c", "d", "e")
}

// connectRecord has the fields id and v, whose schemas follow their names.
func connectRecord(idType, vSchema, payload string) string {
	return fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"field":"id","type":%q},{"field":"v","optional":true,%s}]},"payload":%s}`, idType, vSchema, payload)
}

func TestAChangedTypeIsRefusedWithARepairThatWorks(t *testing.T) {
	t.Parallel()
	const date, dateTime = `"type":"int32","name":"io.debezium.time.Date"`, `"type":"int64","name":"io.debezium.time.Timestamp"`
	for _, mode := range []datafile.Mode{datafile.Insert, datafile.Upsert} {
		l := keyedLake(t)
		if l.mapping = (&mapping.Config{Unwrap: "connect"}); mode == datafile.Insert {
			l.settings.ModeKeys = datafile.ModeKeys{}
		}
		s := l.open(at(0, 1))
		l.send(s, connectRecord("int32", date, `{"id":1,"v":1}`))
		changed := connectRecord("int32", dateTime, `{"id":2,"v":1001}`)
		refusalsAre(t, l.send(s, changed, connectRecord("int32", `"type":"string"`, `{"id":3,"v":"soon"}`)),
			"0 RENAME COLUMN v TO v_old, then ADD COLUMN v timestamp_ntz,", "1 ADD COLUMN v string,")
		l.alterFields(func(fields []iceberg.NestedField, next int) []iceberg.NestedField {
			fields[1].Name = "v_old"
			return append(fields, iceberg.NestedField{ID: next, Name: "v", Type: iceberg.TimestampType{}})
		})
		refusalsAre(t, l.send(s, changed))
		l.hasLines("id,v_old,v", "1,1,- 2,-,1001000")
	}
}

func wideningUnderAPartition(t *testing.T, l *lake) {
	const text = `"type":"string"`
	l.mapping = &mapping.Config{Unwrap: "connect"}
	l.settings.ModeKeys = datafile.ModeKeys{Mode: datafile.Upsert, Key: []string{"id"}}
	l.settings.AddColumns, l.settings.PartitionBy = true, []string{"bucket(4, id)", "truncate(10, id)", "id"}
	s := l.open(at(0, 1))
	l.send(s, connectRecord("int32", text, `{"id":-1,"v":"old"}`), connectRecord("int32", text, `{"id":2,"v":"old"}`))
	partitionOfFirst := func() (values string) {
		for _, e := range l.read().Entries {
			if strings.Contains(e.DataFile().FilePath(), "/id=-1/") {
				values = fmt.Sprint(e.DataFile().Partition())
			}
		}
		return values
	}
	before := partitionOfFirst()
	refusalsAre(t, l.send(s, connectRecord("int64", text, `{"id":-1,"v":"new"}`), connectRecord("int64", text, `{"id":5000000000,"v":"new"}`)))
	l.hasLines("id,v", "-1,new 2,old 5000000000,new")
	if after := partitionOfFirst(); before == "" || after != before {
		t.Errorf("the partition has changed from %s to %s", before, after)
	}
}
