// Package dryrun runs records through a sink's mapping without delivering them. It does the work
// of `forebay mapping test`.
//
// Records come from lines of text or from the log on disk. The package changes nothing on disk,
// so the node may be running. A [Run] is not safe for concurrent use.
package dryrun

import (
	"context"
	"errors"
	"fmt"
	"io"

	"forebay/internal/record"
	"forebay/sinks"
)

// Run tries records on one sink, and counts the outcomes.
type Run struct {
	Preview sinks.Preview
	// Rows gets what the sink would write.
	Rows io.Writer
	// Notes gets a line for each record that is refused or left out.
	Notes io.Writer
	// Base64 says that each line of stdin is a value in base64.
	Base64 bool
	// JSON gives Rows a line of JSON for each record, in place of rows and notes.
	JSON bool

	Written, LeftOut, Refused int

	row  sinks.Row
	line []byte
}

// try prints the row of one record, or the reason why there is none. The reason may quote the
// record, because the caller can read the records anyway.
func (r *Run) try(ctx context.Context, where string, rec *record.Record) error {
	keep, err, held := sinks.Apply(ctx, r.Preview.Mapper, rec, &r.row)
	if held != nil {
		return fmt.Errorf("%s: the sink would be held: %s", where, record.Reveal(errors.Unwrap(held).Error()))
	}
	if keep && err == nil {
		if r.line = r.line[:0]; r.Written == 0 {
			r.line = append(r.line, r.Preview.Header...)
		}
		r.line, err = r.Preview.Line(r.line, &r.row)
	}
	switch {
	case r.JSON:
		return r.printJSON(where, keep, err)
	case err != nil:
		r.Refused++
		fmt.Fprintf(r.Notes, "%s: refused: %s\n", where, record.Reveal(err.Error()))
	case !keep:
		r.LeftOut++
		fmt.Fprintf(r.Notes, "%s: left out: when is false\n", where)
	default:
		r.Written++
		_, err = r.Rows.Write(r.line)
		return err
	}
	return nil
}
