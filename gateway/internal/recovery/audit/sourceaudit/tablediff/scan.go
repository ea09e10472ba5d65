package tablediff

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// A scan starts with minStep rows for each statement. It doubles them while a step takes less than
	// stepTime, up to maxStep, and halves them if a step takes much longer.
	minStep, maxStep = 64, 32768
	stepTime         = 300 * time.Millisecond
	// maxListed bounds the source rows whose hashes one statement returns.
	maxListed = 1024
)

// Pair is a source table and its copy.
type Pair struct {
	Source, Copy Side
	// Columns names each of [Side.Values].
	Columns []string
	// SameOrder is true if both sides sort their keys alike. It affects only the speed.
	SameOrder bool
}

// Findings receives the results of a scan.
type Findings interface {
	// Equal counts rows that are equal.
	Equal(rows int)
	// Suspect reports a key that differs, with its state in the source. An error ends the scan.
	Suspect(ctx context.Context, key Key, source State) error
}

// Scan compares all rows.
func (p *Pair) Scan(ctx context.Context, findings Findings) error {
	s := &scan{Pair: p, findings: findings, step: minStep}
	if p.SameOrder {
		return s.split(ctx, span{}, maxStep, func(keys span) error { return s.compareDigests(ctx, keys, true) })
	}
	if err := s.walk(ctx, &p.Source, &p.Copy, s.judge); err != nil {
		return err
	}
	// The remaining suspects are the keys that only the copy has, which takes no hashes to find.
	source, copied := p.Source, p.Copy
	source.Hash, copied.Hash = "1", "1"
	return s.walk(ctx, &copied, &source, func(ctx context.Context, key Key, _, inSource State) error {
		if inSource != "" {
			return nil
		}
		return findings.Suspect(ctx, key, "")
	})
}

// ChangedColumns names the columns that differ in the first of some rows.
func (p *Pair) ChangedColumns(ctx context.Context, keys []Key) (names []string, _ error) {
	keys = keys[:min(len(keys), keysPerLookup)]
	source, sourceErr := p.Source.columnDigests(ctx, keys)
	copied, copyErr := p.Copy.columnDigests(ctx, keys)
	if err := errors.Join(sourceErr, copyErr); err != nil {
		return nil, err
	}
	for i, name := range p.Columns {
		if source[i] != copied[i] {
			names = append(names, name)
		}
	}
	return slices.Compact(names), nil
}

type scan struct {
	*Pair
	findings Findings
	step     int
}

// adapt chooses the next step from the time that the last one took.
func (s *scan) adapt(rows int, took time.Duration) {
	limit := maxStep
	if rate := s.Source.DB.MaxRate; rate > 0 {
		limit = min(limit, rate)
	}
	if took < stepTime && 2*rows >= s.step {
		s.step = min(2*s.step, limit)
	} else if took > 3*stepTime {
		s.step = max(s.step/2, 1)
	}
}

// split visits consecutive parts of a span. Each has at most limit rows in the source, and twice as
// many in the copy, which may have rows where the source has none.
func (s *scan) split(ctx context.Context, whole span, limit int, visit func(span) error) error {
	for rest := whole; ; {
		part, rows := rest, min(s.step, limit)
		for i, side := range []*Side{&s.Source, &s.Copy} {
			last, err := side.nthKey(ctx, part, rows*(i+1))
			if err != nil {
				return err
			}
			if last != "" {
				part.upTo = last
			}
		}
		if err := visit(part); err != nil || part.upTo == whole.upTo {
			return err
		}
		rest.after = part.upTo
	}
}

// compareDigests descends into a span only if its digests differ.
func (s *scan) compareDigests(ctx context.Context, keys span, isStep bool) error {
	var source, copied digest
	var group errgroup.Group
	began := time.Now()
	group.Go(func() (err error) { source, err = s.Source.digest(ctx, keys); return err })
	group.Go(func() (err error) { copied, err = s.Copy.digest(ctx, keys); return err })
	if err := group.Wait(); err != nil {
		return err
	}
	rows := max(source.rows, copied.rows)
	if isStep {
		s.adapt(rows, time.Since(began))
	}
	if err := s.Source.DB.Pace(ctx, began, rows); err != nil {
		return err
	}
	switch {
	case source == copied:
		s.findings.Equal(source.rows)
		return nil
	case isStep && rows > maxListed:
		return s.split(ctx, keys, maxListed, func(part span) error { return s.compareDigests(ctx, part, false) })
	}
	return s.compareRows(ctx, keys)
}

func (s *scan) compareRows(ctx context.Context, keys span) error {
	source, copied := map[Key]State{}, map[Key]State{}
	listed, err := s.Source.read(ctx, s.Source.within(keys), source)
	if err != nil {
		return err
	}
	inCopy, err := s.Copy.read(ctx, s.Copy.within(keys), copied)
	if err != nil {
		return err
	}
	for _, key := range inCopy {
		if source[key] == "" {
			listed = append(listed, key)
		}
	}
	for _, key := range listed {
		if err := s.judge(ctx, key, source[key], copied[key]); err != nil {
			return err
		}
	}
	return nil
}

func (s *scan) judge(ctx context.Context, key Key, source, copied State) error {
	if source != copied {
		return s.findings.Suspect(ctx, key, source)
	}
	s.findings.Equal(1)
	return nil
}

// walk reads one side in its own order, and looks each key up in the other side.
func (s *scan) walk(ctx context.Context, own, other *Side, visit func(ctx context.Context, key Key, own, other State) error) error {
	for after := Key(""); ; {
		began := time.Now()
		last, err := own.nthKey(ctx, span{after: after}, min(s.step, maxListed))
		if err != nil {
			return err
		}
		states := map[Key]State{}
		keys, err := own.read(ctx, own.within(span{after: after, upTo: last}), states)
		if err != nil {
			return err
		}
		s.adapt(len(keys), time.Since(began))
		found, err := other.LookUp(ctx, keys)
		if err != nil {
			return err
		}
		for _, key := range keys {
			if err := visit(ctx, key, states[key], found[key]); err != nil {
				return err
			}
		}
		if after = last; after == "" {
			return nil
		}
	}
}
