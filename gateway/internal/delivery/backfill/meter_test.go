package backfill

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
)

func TestThePaceIsJudgedBetweenChunks(t *testing.T) {
	for name, c := range map[string]struct {
		// The sink takes 1,000 offsets every chunkSeconds, and the log gains intake each second.
		seconds, chunkSeconds, intake int64
		held                          bool
		want                          api.SinkBackfill
	}{
		"before the first chunk": {99, 100, 5, false, api.SinkBackfill{}},
		"slow chunks gain":       {199, 100, 5, false, api.SinkBackfill{OffsetsPerSecond: new(10.0), SecondsToGo: new(900.0)}},
		"a short burst":          {30, 10, 200, false, api.SinkBackfill{OffsetsPerSecond: new(100.0)}},
		"a faster intake":        {200, 10, 200, false, api.SinkBackfill{OffsetsPerSecond: new(100.0), NotCatchingUp: true}},
		"no chunk ends":          {700, 1000, 0, false, api.SinkBackfill{NotCatchingUp: true}},
		"maxRate holds a chunk":  {700, 1000, 0, true, api.SinkBackfill{}},
	} {
		var p pace
		for second := range c.seconds + 1 {
			done := second / c.chunkSeconds * 1000
			p.note(paceSample{time.Unix(second, 0), done, 5000 + second*c.intake - done}, c.held)
		}
		got := api.SinkBackfill{Left: 1}
		c.want.Left = got.Left
		p.show(&got, time.Unix(c.seconds, 0))
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestTheMarginToKafkasRetention(t *testing.T) {
	now := time.Unix(1000, 0)
	p := positions.Partition{Topic: "t"}
	type margin = api.BackfillRetention
	for name, c := range map[string]struct {
		at     int64
		set    Retentions
		losing bool
		want   *margin
	}{
		"far":                {70, Retentions{"t": {Time: 500 * time.Second}}, true, &margin{MarginOffsets: 20, MarginSeconds: new(410.0)}},
		"near":               {70, Retentions{"t": {Time: 95 * time.Second}}, true, &margin{MarginOffsets: 20, MarginSeconds: new(5.0), Near: true}},
		"a healthy start":    {50, Retentions{"t": {Time: time.Minute}}, false, &margin{MarginSeconds: new(0.0)}},
		"no DescribeConfigs": {70, nil, true, &margin{MarginOffsets: 20, MarginSeconds: new(10.0), Estimated: true, Near: true}},
		"the size decides":   {70, Retentions{"t": {Time: time.Hour, BySize: true}}, false, &margin{MarginOffsets: 20, MarginSeconds: new(10.0), Estimated: true}},
		"overtaken":          {20, Retentions{"t": {}}, true, &margin{Expired: 20}},
		"nothing is lacking": {100, nil, true, nil},
	} {
		r := reserve{
			askedAt: now, at: positions.Offsets{p: {Next: c.at}}, extents: Extents{p: {Oldest: 50, End: 100}}, retentions: c.set,
			next: map[positions.Partition]int64{p: 910_000}, oldest: map[positions.Partition]int64{p: 900_000},
			omissions: Omissions{gaps: map[positions.Partition][]record.Gap{p: {{First: 30, Last: 39}}}},
		}
		if diff := cmp.Diff(c.want, r.show(now, c.losing)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
