package datafile

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/record"
	"forebay/sinks/format"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
)

func literal(t *testing.T, typ iceberg.Type, text string) iceberg.Optional[iceberg.Literal] {
	t.Helper()
	value, err := iceberg.StringLiteral(text).To(typ)
	must(t, err)
	return iceberg.Optional[iceberg.Literal]{Val: value, Valid: true}
}

func TestPartitionsAndBoundsAgreeWithTheLibrary(t *testing.T) {
	for name, values := range map[string][]string{
		"boolean": {"true"}, "int": {"34", "-1"}, "long": {"-21", "9223372036854775807"}, "float": {"1.5"}, "double": {"-2.5"},
		"decimal(9,2)": {"14.20", "-0.05", "0.00"}, "decimal(18,2)": {"1.28", "-1.28"}, "decimal(22,2)": {"-12345678901234567890.01", "1.29"},
		"date": {"2017-11-16", "1969-12-31"}, "time": {"22:31:08"}, "timestamp": {"1969-12-31T23:00:00"},
		"timestamptz": {"2017-11-16T22:31:08-08:00", "1969-12-31T23:59:59.999999Z"},
		"string":      {"äöü€/..", ""}, "uuid": {"f79c3e09-677c-4bbd-a479-3f349cb785e7"}, "binary": {"äöü"}, "fixed[2]": {"ab"},
	} {
		typ, _ := parseType(name)
		for _, text := range []string{"v", "years(v)", "month(v)", "date(v)", "date_hour(v)", "bucket(1000, v)", "TRUNCATE(`v`, 3)"} {
			if term, _ := parseTerm(text); term.transform.CanTransform(typ) {
				t.Run(name+" "+text, func(t *testing.T) {
					l := newLake(t, Settings{Compression: format.None}, fields(t), tableOf(t, "v:"+name, text))
					for i, value := range values {
						l.deliver(fmt.Sprintf(`{"v":%q}`, value))
						want, f := literal(t, typ, value), l.files[0]
						if i == 0 && term.suffix != "_bucket" { // a manifest takes long to make
							f = l.throughManifest()
						}
						same(t, fmt.Sprint(f.Partition()[1000]), fmt.Sprint(term.transform.Apply(want).Val.Any()))
						bound, err := want.Val.MarshalBinary()
						must(t, err)
						same(t, fmt.Sprintf("%x %x", f.LowerBoundValues()[1], f.UpperBoundValues()[1]), fmt.Sprintf("%x %x", bound, bound))
					}
				})
			}
		}
	}
}

func TestThePartitionsAreThoseOfTheTable(t *testing.T) {
	l := newLake(t, Settings{PartitionBy: []string{"n"}}, fields(t), tableOf(t, "n:int,to:struct<zip_code:string>", "to.zip_code", "truncate(10,n)"))
	l.deliver(`{"n":-1,"to":{"zipCode":"a/b"}}`, `{"n":-1,"to":{"zipCode":"a b"}}`, `{"to":{}}`, `{"to":1}`, `{"n":-2147483648}`,
		`{"to":{"zip_code":"`+strings.Repeat("x", 2000)+`"}}`)
	l.wantRefusals("not a JSON object", "out of range for the partition", "1 KiB")
	l.wantRows("zip_code=a_b/n_trunc=-10[-1 a/b]", "zip_code=a_b/n_trunc=-10[-1 a b]", "zip_code=null/n_trunc=null[<null> <null>]")
	same(t, len(l.files), 3)
	same(t, len(l.StandingNotices()), 1)
}

func TestAManifestTakesAnyNameOfAPartitionField(t *testing.T) {
	table := tableOf(t, "event-type:string")
	table.Spec = iceberg.NewPartitionSpec(iceberg.PartitionField{
		SourceIDs: []int{1}, FieldID: 1000, Name: "event-type", Transform: iceberg.IdentityTransform{},
	})
	l := newLake(t, Settings{}, fields(t), table)
	l.deliver(`{"event-type":"a"}`)
	same(t, l.throughManifest().Partition(), map[int]any{1000: "a"})
}

// throughManifest writes the first file's entry, and reads it again.
func (l *lake) throughManifest() iceberg.DataFile {
	l.t.Helper()
	var content bytes.Buffer
	entries := []iceberg.ManifestEntry{iceberg.NewManifestEntry(iceberg.EntryStatusADDED, new(int64(1)), new(int64(1)), nil, l.files[0])}
	manifest, err := iceberg.WriteManifest("m", &content, 2, partition.ManifestSpec(l.table.Spec), l.table.Schema, 1, entries)
	must(l.t, err)
	entries, err = iceberg.ReadManifest(manifest, &content, false)
	must(l.t, err)
	return entries[0].DataFile()
}

func TestManyPartitionsTakeFewReadings(t *testing.T) {
	noise := make([]byte, 65<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	recs := make([]record.Record, 900) // more than the rows that may wait
	for i := range recs {
		recs[i] = record.Record{Topic: "t", Offset: int64(i), Value: noise[i:][:64<<10]}
	}
	for by, readings := range map[string]int{"bucket(24, offset)": 1, "truncate(40, offset)": 1, "bucket(300, offset)": 3} {
		l := newLake(t, Settings{RowGroupBytes: 8 << 20, Compression: format.None, PartitionBy: []string{by}}, nil, nil)
		table, err := l.Plan(t.Context(), nil, nil)
		must(t, err)
		l.table = table
		must(t, l.tryRecords(recs))
		if l.readings > readings || l.mostOpen > 3 || l.open > 0 {
			t.Errorf("%s: %d readings, with %d files open at a time and %d at the end", by, l.readings, l.mostOpen, l.open)
		}
		seen, transform := map[int64]bool{}, l.table.Spec.Field(0).Transform
		for _, f := range l.files {
			for _, id := range l.offsetsOf(f) {
				if seen[id] || f.Partition()[1000] != transform.Apply(literal(t, iceberg.Int64Type{}, strconv.FormatInt(id, 10))).Val.Any() {
					t.Fatalf("%s: row %d is repeated or misplaced in %s", by, id, f.FilePath())
				}
				seen[id] = true
			}
		}
		same(t, len(seen), len(recs))
	}
}

// offsetsOf reads only that column of bare records.
func (l *lake) offsetsOf(f iceberg.DataFile) (offsets []int64) {
	l.t.Helper()
	type row struct {
		Offset int64 `parquet:"offset,optional"`
	}
	rows, err := pq.Read[row](bytes.NewReader(l.content[f.FilePath()].Bytes()), f.FileSizeBytes())
	must(l.t, err)
	for _, r := range rows {
		offsets = append(offsets, r.Offset)
	}
	return offsets
}

func TestABatchWithTooManyPartitionsFollowsANewSpec(t *testing.T) {
	values := make([]string, format.MaxTablePartitions+1)
	for i := range values {
		values[i] = `{"id":` + strconv.Itoa(i) + `}`
	}
	l := newLake(t, Settings{}, fields(t), tableOf(t, "id:long", "id"))
	fails(t, l.try(values...), "coarser")
	same(t, len(l.content), 0)
	l.table = tableOf(t, "id:long", "bucket(2, id)")
	l.deliver(values...)
	same(t, l.files[0].Count()+l.files[1].Count(), int64(len(values)))
}

func TestStatisticsFollowTheProperties(t *testing.T) {
	table := tableOf(t, "s:string,secret:string,f:double,l:list<int>")
	table.Properties = map[string]string{
		"write.metadata.metrics.default": "truncate(2)", "write.metadata.metrics.column.secret": "none", "write.metadata.metrics.column.f": "counts",
	}
	l := newLake(t, Settings{}, fields(t), table)
	l.deliver(`{"s":"aäz","secret":"x","f":"NaN","l":[1]}`, `{"s":"ä\ud7ffz"}`)
	f := l.files[0]
	same(t, f.LowerBoundValues(), map[int][]byte{1: []byte("aä")})
	same(t, f.UpperBoundValues(), map[int][]byte{1: []byte("å")})
	same(t, []map[int]int64{f.ValueCounts(), f.NullValueCounts(), f.NaNValueCounts()}, []map[int]int64{{1: 2, 3: 2}, {1: 0, 3: 1}, {3: 1}})
}
