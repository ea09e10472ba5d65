package format_test

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/lines"
	"forebay/sinks/partition"
	"forebay/sinks/sinktest"
)

func hourly(hours int) record.Batch {
	recs := sinktest.Records(0, hours)
	for i := range recs {
		recs[i].Timestamp = int64(i) * 3_600_000
	}
	return sinktest.NewBatch(1, 1, recs)
}

func TestABacklogOfMonthsGetsItsFolders(t *testing.T) {
	f := newFormat(t, format.Config{Layout: format.Layout{Path: "dt={day}/h={hour}"}})
	if files, _ := write(t, f, hourly(1500)); len(files) != 1500 || f.Notices() != nil {
		t.Errorf("%d files, and the notices %q", len(files), f.Notices())
	}
}

func TestFurtherMisfiledRowsDoNotChangeTheNotice(t *testing.T) {
	f := newFormat(t, format.Config{Layout: format.Layout{Path: "h={hour}", MaxPartitions: 3}})
	discard(t, f, hourly(10))
	saved, later := f.NoticeSet().Revision(), hourly(20)
	later.ID.Seq++
	discard(t, f, later)
	if got := fmt.Sprint(f.Notices()); !strings.Contains(got, "(starting with batch "+record.ShortBatch(hourly(1).ID)) || f.NoticeSet().Revision() != saved {
		t.Errorf("the notices are %s", got)
	}
}

func TestOverflowDoesNotAdviseALimitAboveTheMaximum(t *testing.T) {
	f := newFormat(t, format.Config{Layout: format.Layout{Path: "{day}/{hour}"}})
	discard(t, f, hourly(10_001))
	if got := f.Notices(); len(got) != 1 || strings.Contains(got[0], "increase") {
		t.Errorf("the notices are %q", got)
	}
}

func TestOverflowRefusesAllRowsOfARecord(t *testing.T) {
	m := compile(t, sinks.Mapping{Each: "json(value)", Columns: []sinks.Column{{Name: "p", Value: "item"}, {Name: "o", Value: "offset"}}})
	f := newFormat(t, format.Config{Format: lines.CSV, Mapper: m, Layout: format.Layout{Path: "{column.p}", MaxPartitions: 6, Overflow: "refuse"}})
	f.SetWaitingBytes(1) // the last two folders need a second reading
	var recs []record.Record
	for i, value := range []string{"[1,2,3,4,5]", "[5,6,7]", "[6,6]", "[7]", "[1,5]"} {
		recs = append(recs, record.Record{Topic: "t", Offset: int64(i), Value: []byte(value)})
	}
	files, refused := write(t, f, sinktest.NewBatch(1, 1, recs))
	got := map[string]string{}
	for name, content := range files {
		got[path.Dir(name)] = strings.Join(strings.Fields(string(content))[1:], " ")
	}
	want := map[string]string{"1": "1,0 1,4", "2": "2,0", "3": "3,0", "4": "4,0", "5": "5,0 5,4", "6": "6,2 6,2"}
	if !cmp.Equal(want, got) || len(refused) != 2 || refused[0].Offset != 1 || refused[1].Offset != 3 || f.Notices() != nil {
		t.Errorf("the files hold %v, and the refusals are %v", got, refused)
	}
}

func TestFoldersByEventTimeFollowTheZone(t *testing.T) {
	const evening, none = "2026-02-28/21", partition.Default + "/" + partition.Default
	for _, c := range []struct{ typ, unit, value, want string }{
		{"timestamp", "", `"2026-03-01T02:30:00Z"`, evening},
		{"timestamp", "s", `1772332200`, evening},
		{"", "us", `1772332200000000`, evening},
		{"", "", `"2026-03-01 04:30:00+02:00"`, evening},
		{"", "", `1772332200000`, evening},
		{"", "", `1772332200`, `unit = "s"`},
		{"timestamp", "", `1772332200`, `unit = "s"`},
		{"datetime", "", `1772332200`, `unit = "s"`},
		{"", "", `"1772332200"`, `timeColumn "at": `},
		{"", "", `"2026-03-01"`, "2026-03-01/00"},
		{"date", "", `"2026-03-01"`, "2026-03-01/00"},
		{"datetime", "", `"2026-03-01 02:30:00"`, "2026-03-01/02"},
		{"timestamp", "", `null`, none},
		{"", "", `"soon"`, `timeColumn "at": `},
	} {
		m := compile(t, sinks.Mapping{Columns: []sinks.Column{{Name: "at", Value: "json(value).at", Type: c.typ, Unit: sinks.Unit(c.unit)}}})
		f := newFormat(t, format.Config{Mapper: m, Layout: format.Layout{Path: "{day}/{hour}", TimeColumn: "at", TimeZone: "America/New_York"}})
		files, refused := write(t, f, sinktest.NewBatch(1, 1, []record.Record{{Topic: "t", Value: []byte(`{"at":` + c.value + "}")}}))
		got := ""
		for name := range files {
			got = strings.ReplaceAll(name, "%5F", "_")
		}
		for _, r := range refused {
			got = r.Reason
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v gives %s", c, got)
		}
	}
}

func TestAFolderHasTheTimeThatItsFileStores(t *testing.T) {
	for _, c := range []struct{ typ, unit, value, want string }{
		{"TIMESTAMP_LOCAL", "", `"2026-03-01 02:30:00"`, "2026-03-01/02"},
		{"TIMESTAMP", "", `"2026-03-01"`, "2026-02-28/19"},
		{"DATE", "", `"2026-03-01T00:00:00Z"`, "2026-03-01/00"},
		{"DATE", "s", `1772323200`, "2026-03-01/00"},
		{"INT64", "s", `1772332200`, "2026-02-28/21"},
	} {
		m := compile(t, sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "at", Unit: sinks.Unit(c.unit)}}})
		f := newFormat(t, format.Config{Format: format.Parquet, Mapper: m, Layout: format.Layout{
			Path: "{day}/{hour}", TimeColumn: "at", TimeZone: "America/New_York", Types: map[string]string{"at": c.typ},
		}})
		files, refused := write(t, f, sinktest.NewBatch(1, 1, []record.Record{{Topic: "t", Value: []byte(`{"at":` + c.value + "}")}}))
		got := fmt.Sprint(refused)
		for name := range files {
			got = path.Dir(name)
		}
		if got != c.want {
			t.Errorf("%+v gives %s", c, got)
		}
	}
}

func TestAFolderWithTheNameOfAColumnWarns(t *testing.T) {
	for _, c := range []struct {
		path   string
		mapper sinks.Mapper
		want   int
	}{
		{"topic={topic}/Partition={partition}", nil, 2},
		{"source={topic}/topic", nil, 0},
		{"topic={topic}/shop={column.shop}", columns(t, "shop", "offset"), 1},
	} {
		f := newFormat(t, format.Config{Format: format.Parquet, Mapper: c.mapper, Layout: format.Layout{Path: c.path}})
		if got := f.Warnings(); len(got) != c.want {
			t.Errorf("%s: %q", c.path, got)
		}
	}
}
