package format_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/lines"
	"forebay/sinks/sinktest"
)

// lastingAre compares the code and the field of each lasting notice.
func lastingAre(t *testing.T, f *format.Format, want ...string) {
	t.Helper()
	var got []string
	for _, n := range f.NoticeSet().Lasting() {
		got = append(got, strings.TrimSpace(string(n.Code)+" "+n.Subject.Field))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the lasting notices are %q, want %q", got, want)
	}
}

// restarted gives a new format the saved notices of an old one, as a sink's Open finds them.
func restarted(old, f *format.Format) *format.Format {
	f.NoticeSet().Restore(old.NoticeSet().Save())
	f.ReviewNotices()
	return f
}

func TestOverflowIsReportedUntilItsSettingsChange(t *testing.T) {
	with := func(limit int, overflow format.Overflow) *format.Format {
		return newFormat(t, format.Config{Layout: format.Layout{Path: "h={hour}", MaxPartitions: limit, Overflow: overflow}})
	}
	f := with(3, "")
	discard(t, f, hourly(10))
	lastingAre(t, restarted(f, with(3, format.OverflowDefault)), "partitionOverflow")
	lastingAre(t, restarted(f, with(24, "")))
	lastingAre(t, restarted(f, with(3, format.OverflowRefuse)))
}

func TestMixedTypesAreReportedWhileBatchesDisagree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := following(t, sinks.Mapping{}, format.Layout{})
		number, text := recordsOf(event("v", connectLong, "1")), recordsOf(event("v", connectString, `"1"`))
		for _, recs := range [][]record.Record{number, text, number} {
			time.Sleep(5 * 24 * time.Hour)
			writeDraft(t, f, recs, 0)
		}
		lastingAre(t, restarted(f, following(t, sinks.Mapping{}, format.Layout{Types: map[string]string{"other": "STRING"}})), "mixedTypes v")
		lastingAre(t, restarted(f, following(t, sinks.Mapping{}, format.Layout{Types: map[string]string{"V": "STRING"}})))
		for _, want := range [][]string{{"mixedTypes v"}, nil} {
			time.Sleep(5 * 24 * time.Hour)
			writeDraft(t, f, number, 0)
			lastingAre(t, f, want...)
		}
	})
}

func TestEventsWithoutSchemasAreReportedByEveryBatch(t *testing.T) {
	m := sinks.Mapping{Unwrap: "debezium"}
	f := following(t, m, format.Layout{})
	for range 2 {
		f.NoticeSet().End(func(notice.Lasting) bool { return true })
		writeDraft(t, f, recordsOf(`{"before":null,"after":{"at":1},"source":{},"op":"c"}`), 0)
		lastingAre(t, restarted(f, following(t, m, format.Layout{})), "eventsWithoutSchema at")
	}
	lastingAre(t, restarted(f, following(t, m, format.Layout{Types: map[string]string{"at": "INT64"}})))
}

func TestFieldsBesideListedColumnsAreReported(t *testing.T) {
	recs := sinktest.Records(0, 20_000) // enough for several jobs
	for i := range recs {
		recs[i].Value = []byte(`{"id":1,"none":null,"address":{"city":"x"}}`)
	}
	recs[1].Value = []byte(`{"id":"x","ofRefused":1}`)
	recs[10_000].Value = []byte(`{"id":1,"coupon":"x"}`)
	for _, kind := range []lines.Format{lines.CSV, format.Parquet} {
		with := func(rest string, isStated bool) *format.Format {
			m := sinks.Mapping{Fields: "json", Rest: rest, Columns: []sinks.Column{{Name: "id", Type: "int"}, {Name: "city", Value: "json(value)?.address?.city"}}}
			return newFormat(t, format.Config{Format: kind, Mapper: compile(t, m), Layout: format.Layout{AddColumnsStated: isStated}})
		}
		f := with("", false)
		write(t, f, sinktest.NewBatch(1, 1, recs))
		lastingAre(t, restarted(f, with("", false)), "unstoredField coupon")
		for _, fixed := range []*format.Format{with("_rest", false), with("", true)} {
			write(t, restarted(f, fixed), sinktest.NewBatch(1, 1, recs[10_000:10_001]))
			lastingAre(t, fixed)
		}
	}
}
