// Package dryrun runs records through a sink's mapping without delivering them. It implements
// `forebay mapping test` and `forebay mapping infer`.
//
// Records come from lines of text, from the log on disk, or from the caller. The package never
// modifies anything on disk, so it is safe to use while the node is running.
package dryrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/hiding"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks"
)

// Config says which records to try on which sink, and where the outcomes go.
type Config struct {
	// File is the node's configuration. Sink names one of its sinks.
	File *config.File
	Sink string

	// Template returns the record that each line of Stdin completes with a value. If Template is
	// nil, the records come from the log.
	Template func() (record.Record, error)
	Stdin    io.Reader
	// Base64 says that each line of Stdin is a value in base64.
	Base64 bool

	// Records, if there are any, take the place of those of the log.
	Records []record.Record
	// Last is how many of the log's newest records are tried. They are held in memory.
	Last int
	// Topic narrows the log's records to one selector. "" means all that the sink gets.
	Topic string

	// Warn gets the warnings about the sink's settings before the first record is tried, and those
	// about the records after the last.
	Warn func(warning string)
	// Rows gets what the sink would write.
	Rows io.Writer
	// Notes gets a line for each record that is refused or left out.
	Notes io.Writer
	// JSON gives Rows a line of JSON for each record, in place of rows and notes.
	JSON bool
}

// Counts holds the number of records with each outcome.
type Counts struct {
	Written, LeftOut, Refused int
	// FirstRefusal is the place and the reason of the first refused record. It may quote the record.
	FirstRefusal string
}

// Run tries the records on the sink. It is an error if there are none. A refused record is only
// counted.
func Run(ctx context.Context, c Config) (Counts, error) {
	preview, warnings, err := sinkbuild.Preview(ctx, c.File, c.Sink)
	if err != nil {
		return Counts{}, err
	}
	if preview.Close != nil {
		defer preview.Close()
	}
	if preview.Caveat != "" {
		warnings = append(warnings, preview.Caveat)
	}
	for _, warning := range warnings {
		c.Warn(warning)
	}
	r := &trial{Config: c, preview: preview}
	if c.Template == nil {
		err = c.newest(ctx, r.try)
	} else {
		err = r.lines(ctx)
	}
	c.warnOfRecords(preview.Mapper)
	var leaks notice.Set
	hiding.FindLeaks(ctx, new(c.File.Sinks[c.Sink]), r.sampled, &leaks)
	for _, text := range notice.Texts(leaks.List()) {
		c.Warn(record.Reveal(text))
	}
	return r.Counts, err
}

// warnOfRecords passes on what a mapper has noticed in the records that it has mapped.
func (c Config) warnOfRecords(mapper sinks.Mapper) {
	if notifier, ok := mapper.(sinks.Notifier); ok {
		for _, notice := range notifier.Notices() {
			c.Warn(record.Reveal(notice))
		}
	}
}

// trial is the state of one call of Run.
type trial struct {
	Config
	Counts

	preview sinks.Preview
	line    []byte
	// sampled has copies of the first records, which take sampledBytes.
	sampled      []record.Record
	sampledBytes int64
}

// The bounds of trial.sampled.
const maxSampled, maxSampledBytes = 1000, 16 << 20

func errHeld(where string, held error) error {
	return fmt.Errorf("%s: the sink would be unable to continue: %s", where, record.Reveal(cmp.Or(errors.Unwrap(held), held).Error()))
}

// try prints the rows of one record, or the reason why there are none. The reason may quote the
// record, because the caller can read the records anyway.
func (r *trial) try(ctx context.Context, where string, rec *record.Record) error {
	if len(r.sampled) < maxSampled && r.sampledBytes < maxSampledBytes {
		r.sampled, r.sampledBytes = append(r.sampled, *record.Clone(rec)), r.sampledBytes+rec.Size()
	}
	r.line = r.line[:0]
	if r.Written == 0 {
		r.line = append(r.line, r.preview.Header...)
	}
	lines, rows, err, held := r.preview.Append(ctx, r.line, rec)
	if held != nil {
		return errHeld(where, held)
	}
	r.line = lines
	if err != nil && r.FirstRefusal == "" {
		r.FirstRefusal = where + ": " + record.Reveal(err.Error())
	}
	switch {
	case r.JSON:
		return r.printJSON(where, rows > 0, err)
	case err != nil:
		r.Refused++
		fmt.Fprintf(r.Notes, "%s: refused: %s\n", where, record.Reveal(err.Error()))
	case rows == 0:
		r.LeftOut++
		fmt.Fprintf(r.Notes, "%s: filtered out: %s\n", where, sinkbuild.WhyLeftOut(r.File.Sinks[r.Sink].Mapping))
	default:
		r.Written++
		_, err = r.Rows.Write(r.line)
		return err
	}
	return nil
}
