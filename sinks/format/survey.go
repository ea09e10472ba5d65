package format

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"forebay/internal/record"
	"forebay/sinks/internal/byname"
	"forebay/sinks/parquet"
)

// maxGuesses bounds the writings of a batch before it is surveyed.
const maxGuesses = 2

// plan is what one writing of a batch assumes.
type plan struct {
	// guessed is true if the columns may not hold every record.
	guessed bool
	// mayRestart is true if the files can be discarded.
	mayRestart bool
	// refused holds the records that an earlier reading has refused, with the reasons.
	refused map[record.RecordID]error
}

func planWithout(refusals []record.Refusal) plan {
	p := plan{refused: make(map[record.RecordID]error, len(refusals))}
	for _, r := range refusals {
		p.refused[r.RecordID] = errors.New(r.Reason)
	}
	return p
}

// otherColumnsError ends a writing whose first reading has found another union than the files have.
type otherColumnsError struct {
	found    *parquet.Union
	refusals []record.Refusal
}

func (e *otherColumnsError) Error() string { return errOtherColumns.Error() }
func (e *otherColumnsError) Unwrap() error { return errOtherColumns }

// writeFollowing writes a batch with the union of the fields of its accepted records. It guesses
// that union, unless discard is nil, and keeps the files only if the guess turns out right.
func (f *Format) writeFollowing(ctx context.Context, b *record.Batch, create Create, discard func() error) ([]record.Refusal, error) {
	columns, p, err := f.firstPlan(ctx, b, discard != nil)
	for writings := 1; err == nil; writings++ {
		form := f.withColumns(columns)
		p.mayRestart = discard != nil
		var refusals []record.Refusal
		refusals, err = form.writeBatch(ctx, b, target{create: create}, p)
		if err == nil {
			return refusals, nil
		}
		other, complete := errors.AsType[*otherColumnsError](err)
		wrongGuess := p.guessed && errors.Is(err, errOtherColumns)
		if !complete && !wrongGuess {
			break
		}
		switch err = discard(); {
		case err != nil:
		case !p.guessed: // the absent members of wider structs have made a record too large
			columns, p = other.found, planWithout(other.refusals)
		case complete && writings < maxGuesses:
			columns = other.found
		default:
			columns, p, err = f.survey(ctx, b, false)
		}
	}
	return nil, err
}

// firstPlan guesses that a batch has the columns of the batch before, or else those of its first
// record.
func (f *Format) firstPlan(ctx context.Context, b *record.Batch, mayGuess bool) (*parquet.Union, plan, error) {
	if last := f.following.last.Load(); mayGuess && last != nil {
		return last.columns, plan{guessed: true}, nil
	}
	return f.survey(ctx, b, mayGuess)
}

// withColumns returns the Format that writes files with some columns. Nobody may change them later.
func (f *Format) withColumns(columns *parquet.Union) *Format {
	if last := f.following.last.Load(); last != nil && (last.columns == columns || last.columns.Equal(columns)) {
		return last
	}
	form := &Format{shared: f.shared, columns: columns, schema: columns.Schema()}
	form.sizePages(form.schema.Width())
	form.nestedParts = form.countNestedParts()
	return form
}

// foundColumns collects the fields of the records that a first reading accepts.
type foundColumns struct {
	parquet.Union
	hasRows bool
	// schemaless has the columns for the fields of change events without schemas.
	schemaless map[string]bool
}

func (c *foundColumns) merge(other *foundColumns) {
	c.Merge(&other.Union)
	c.hasRows = c.hasRows || other.hasRows
	maps.Copy(c.schemaless, other.schemaless)
}

// checkFound ends a reading whose guess has let in more columns than a batch may have.
func (e *encoder) checkFound() error {
	if e.found != nil && e.found.Size() > e.following.maxSize {
		return errOtherColumns
	}
	return nil
}

// confirmColumns follows the first reading of a batch, and fails unless the files have the union of
// the accepted records.
func (w *writing) confirmColumns() error {
	switch found := &w.encoder.found.Union; {
	case !w.encoder.found.hasRows:
		return nil
	case w.followsAvro():
		w.reportSchemaless(w.encoder.found.schemaless)
		return nil
	case w.reading.mayRestart && !found.Equal(w.columns):
		return &otherColumnsError{found, w.refusals.List()}
	default:
		w.following.last.Store(w.Format)
		w.reportConflicts(w.following.drift.add(found))
		w.reportSchemaless(w.encoder.found.schemaless)
		return nil
	}
}

// surveying is a reading that finds the columns and the refusals of a batch, and writes nothing.
type surveying struct {
	writing
	found *parquet.Union
	// mostRows is the greatest number of rows of an accepted record.
	mostRows int
}

var errFirstRecordFound = errors.New("the survey has found a record")

// survey reads a batch in the caller's goroutine. With onlyFirst it stops after the first record that
// it accepts, and the plan is a guess.
func (f *Format) survey(ctx context.Context, b *record.Batch, onlyFirst bool) (*parquet.Union, plan, error) {
	t := f.takeTools()
	defer f.giveTools(t)
	s := &surveying{writing: writing{files: f.newFiles(t, nil)}, found: new(parquet.Union)}
	err := b.Read(ctx, func(rec *record.Record) error {
		s.sawLarge = s.sawLarge || rec.Size() >= record.LargeBytes
		refused, err := s.encoder.mapRecord(ctx, rec)
		if refused == nil && err == nil && len(s.encoder.rows.List) > 0 {
			refused = s.admit()
		}
		switch {
		case refused != nil:
			return s.refusals.Add(rec, refused)
		case onlyFirst && s.mostRows > 0:
			return errFirstRecordFound
		}
		return err
	})
	if errors.Is(err, errFirstRecordFound) {
		return s.found, plan{guessed: true}, nil
	}
	return s.found, planWithout(s.refusals.List()), err
}

// admit adds the current record to the columns and the folders, or refuses it. A refused record
// changes nothing, so an attempt that lacks it accepts the same other records.
func (s *surveying) admit() (refused error) {
	e, folders := s.encoder, &s.unsorted
	folders.reset()
	if _, refused = e.addFolders(folders); refused != nil {
		return refused
	}
	if refused = e.follower.eachPacked(func(int, *cell, []byte) {}); refused != nil {
		return refused
	}
	size, rows := e.follower.sizeWith(s.found), max(s.mostRows, len(e.rows.List))
	if size > s.following.maxSize {
		return fmt.Errorf("the batch would have more than %d columns: park the record and redrive it, "+
			"or list the columns that you need in mapping.columns and keep the other fields with mapping.rest", maxBatchColumns)
	}
	if refused = byname.CheckSize(rows, size); refused != nil {
		return refused
	}
	if refused = s.excludes(folders); refused != nil {
		return refused
	}
	start := 0
	for _, end := range folders.ends {
		s.count(folders.folders[start:end.folder], nil)
		start = end.folder
	}
	e.follower.addTo(s.found)
	s.mostRows = rows
	return nil
}
