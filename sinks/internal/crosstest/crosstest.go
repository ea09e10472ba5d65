// Package crosstest is a test suite that checks each record format against the sinks that have
// columns.
// From a seed, it randomly generates a scenario that consists of a schema with compatible changes,
// a set of transforms, and batches that mix the schema's versions. It encodes the scenario in each
// format, delivers it, and checks that:
//   - no record is refused;
//   - each value is stored in its own column or in the rest column, and a row contains nothing
//     else;
//   - a renamed field keeps its column;
//   - no hidden value appears anywhere in the destination;
//   - the sink's audit reader finds no differences.
//
// The expected results are computed without Forebay's decoders or transforms. To run the suite, a
// sink's test describes the sink in a [Sink] and calls [Run].
//
// [Stories] exports the same scenarios, and rough ones without expected results, for a test that
// delivers them by other means.
package crosstest

import (
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"strconv"
	"testing"
	"time"

	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/registry/registrytest"
	"forebay/sinks/sinktest"
)

// Columns says where a destination's columns come from.
type Columns uint8

const (
	// AddedColumns are those of a table with addColumns.
	AddedColumns Columns = iota
	// StatedColumns are listed in the mapping. The suite lists the fields of the first version.
	StatedColumns
	// RecordColumns are those of a file that has its records' fields under their own names.
	RecordColumns
)

// Sink describes a kind of destination.
type Sink struct {
	// New returns an empty destination.
	New     func(t *testing.T, table Table) Destination
	Columns Columns
	// Upserts is true if the sink can keep one row for each key, and delete it for a tombstone.
	Upserts bool
	// MergesLater is true if the destination itself replaces and deletes rows. It then needs a registry's
	// format for upserts, and an audit cannot verify them.
	MergesLater bool
	// FixedScale is true if a column of decimals cannot get more places.
	FixedScale bool
	// NoNullLists is true if a column has an empty list in the place of null.
	NoNullLists bool
	// BytesAsBase64 is true if a column has bytes as base64, and CopiesAsBase64 if an array does under unwrap.
	BytesAsBase64, CopiesAsBase64 bool
	// FloatJSON is true if a column for JSON stores its numbers as floats.
	FloatJSON bool
}

func (s *Sink) upserts(f *format) bool {
	return s.Upserts && (!s.MergesLater || f.fields == sinks.FieldsRegistry || f.hasEnvelopes)
}

// reads reports whether the sink can store a format. Only a schema provides RecordColumns.
func (s *Sink) reads(f *format) bool {
	return s.Columns != RecordColumns || f.fields != sinks.FieldsJSON
}

// Table says how a story writes its rows.
type Table struct {
	// Upsert asks for a table in which a record replaces the whole row of its key, and a tombstone deletes it.
	Upsert bool
	// KeyColumn is the column of the records' key.
	KeyColumn string
	// Key is the sink's setting. It is empty if the sink must take the key from the records.
	Key []string
}

// Destination is one table or directory.
type Destination struct {
	// NewSink returns a sink that is not open.
	NewSink func(env sinks.Env) (sinks.Sink, error)
	Read    func() Content
}

// Seeds is a range of seeds. Each sink has its own, so that together they play more stories. An odd seed
// gives upserts if the sink has them.
type Seeds struct{ First, Count uint64 }

// Run plays the story of each seed in each format. FOREBAY_SEEDS overrides the number of seeds.
func Run(t *testing.T, seeds Seeds, sink Sink) {
	if n, err := strconv.ParseUint(os.Getenv("FOREBAY_SEEDS"), 10, 32); err == nil {
		seeds.Count = n
	}
	for _, f := range formats() {
		if !sink.reads(f) {
			continue
		}
		for seed := seeds.First; seed < seeds.First+seeds.Count; seed++ {
			t.Run(fmt.Sprintf("%s/seed%d", f.name, seed), func(t *testing.T) {
				s := drawStory(seed, f, &sink)
				t.Cleanup(func() {
					if t.Failed() {
						t.Log(s)
					}
				})
				newPlayer(t, s, &sink).play()
			})
		}
	}
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(record.Reveal(err.Error()))
	}
}

// player delivers one story.
type player struct {
	*story
	t           *testing.T
	sink        *Sink
	destination Destination
	config      sinks.Mapping

	registry registrytest.Registry
}

func newPlayer(t *testing.T, s *story, sink *Sink) *player {
	p := &player{story: s, t: t, sink: sink, config: s.mapping(sink.Columns)}
	p.destination = sink.New(t, s.table())
	if s.format.schema != nil {
		server := httptest.NewServer(&p.registry)
		t.Cleanup(server.Close)
		p.config.Registries = map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: sinks.Duration(time.Minute)}}
	}
	return p
}

func (p *player) play() {
	encoder := newEncoder(p.story, "events", &p.registry)
	var delivered []sinks.Batch
	sink, records := p.open(1), 0
	for i, b := range p.batches {
		seq := uint64(i + 1)
		if b.restarts {
			must(p.t, sink.Close())
			sink = p.open(seq)
		}
		delivered = append(delivered, sinktest.NewBatch(1, seq, encoder.Batch(i)))
		must(p.t, sink.Deliver(p.t.Context(), delivered[i], refuseNothing))
		records += len(b.events)
	}
	must(p.t, sink.Close())

	content, o := p.destination.Read(), oracle{story: p.story, sink: p.sink, columnOf: map[string]string{}}
	must(p.t, o.checkSecrets(content))
	must(p.t, o.checkRows(content.Rows))
	verdict := "equal"
	if p.upsert && p.sink.MergesLater && len(content.Rows) < records {
		verdict = "!removes rows"
	}
	readbacktest.Finds(p.t, p.newSink().(readback.Source), verdict, delivered...)
}

func refuseNothing(_ context.Context, refused []sinks.Refusal) error {
	if len(refused) > 0 {
		return fmt.Errorf("offset %d is refused: %s", refused[0].Offset, refused[0].Reason)
	}
	return nil
}

func (p *player) newSink() sinks.Sink {
	program, err := mapping.Compile(p.config)
	must(p.t, err)
	sink, err := p.destination.NewSink(sinks.Env{Mapper: program, Logger: slog.New(slog.DiscardHandler)})
	must(p.t, err)
	p.t.Cleanup(func() { _ = sink.Close() })
	return sink
}

// open returns a sink for a log that has delivered the batches below next.
func (p *player) open(next uint64) sinks.Sink {
	sink, id := p.newSink(), sinktest.Identity(1, next)
	id.Claimed, id.Held = next > 1, next
	must(p.t, sink.Open(p.t.Context(), id))
	return sink
}
