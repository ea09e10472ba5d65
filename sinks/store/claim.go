package store

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
)

// objectFormat is the version of the sink's own objects.
const objectFormat = 1

// maxStrangers bounds the objects that a first claim looks at for batches of another sink.
const maxStrangers = 10_000

// owner is the content of the owner's object. Terms and cursors hold a copy.
type owner struct {
	Format     int    `json:"format"`
	Gateway    string `json:"gateway"`
	LogID      string `json:"logId"`
	Sink       string `json:"sink"`
	Generation uint64 `json:"generation,omitempty"`
}

func (o owner) claim() sinks.Claim {
	return sinks.Claim{Gateway: o.Gateway, LogID: o.LogID, Sink: o.Sink, Generation: o.Generation}
}

// read decodes one of the sink's own objects.
func (s *Sink) read(ctx context.Context, name string, into any) error {
	content, err := s.state.Get(ctx, name)
	if err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	var head struct{ Format int }
	if err = json.Unmarshal(content, &head); err == nil && head.Format != objectFormat {
		return sinks.Permanent(fmt.Errorf("%s has format %d, which this version of Forebay does not support: use the version that wrote the object", name, head.Format))
	}
	if err != nil || json.Unmarshal(content, into) != nil {
		return sinks.Permanent(fmt.Errorf("cannot parse %s: restore it from a backup, or %s", name, sinks.Elsewhere(s.cfg.folderKeys())))
	}
	return nil
}

// Claim reads the owner of the store.
func (s *Sink) Claim(ctx context.Context) (sinks.Claim, error) {
	got, _, err := s.findOwner(ctx)
	return got.claim(), asAbsent(err)
}

// asAbsent adds ErrAbsent to an error of findOwner, if there is no owner.
func asAbsent(err error) error {
	if errors.Is(err, ErrNoBucket) || errors.Is(err, errUnowned) {
		return fmt.Errorf("%w: %w", sinks.ErrAbsent, err)
	}
	return err
}

var (
	errUnowned  = errors.New("no owner is recorded")
	errChanging = errors.New("the lane's objects under _forebay/ keep changing; the sink will check them again")
)

// findOwner reads the owner. A rule that expires old objects removes the owner's object first, so
// the copy in a cursor stands in for it.
func (s *Sink) findOwner(ctx context.Context) (got owner, v *view, err error) {
	switch v, err = s.look(ctx); {
	case err != nil:
	case v.owner > 0:
		err = s.read(ctx, entry{kind: ownerKind, number: v.owner}.name(), &got)
	case v.anyCursor != "":
		err = s.read(ctx, v.anyCursor, &got)
	default:
		err = errUnowned
	}
	return got, v, err
}

// claim takes a store without an owner, and refuses one with another owner. A change of the owner
// is a new revision. If several lanes put one at once, all of them read the first.
func (s *Sink) claim(ctx context.Context) error {
	if err := s.checkApart(ctx); err != nil {
		return err
	}
	probed := false
	for range maxLooks {
		got, v, err := s.findOwner(ctx)
		want, err := s.judge(ctx, got, err)
		if err != nil {
			return err
		}
		if v.term > s.id.Term {
			return s.fenced(v)
		}
		if !probed {
			if err := s.probe(ctx); err != nil {
				return err
			}
			probed = true
		}
		s.owner = want
		if want == got && v.owner > 0 {
			return nil
		}
		if err := s.put(ctx, entry{kind: ownerKind, number: v.owner + 1}); err != nil {
			return err
		}
	}
	return errors.New("the store does not list the owner object that was just written: the sink requires a store that lists every object as soon as it is written")
}

// judge takes the result of findOwner, and returns the owner that the store should have.
func (s *Sink) judge(ctx context.Context, got owner, err error) (owner, error) {
	id := &s.id
	want := owner{Format: objectFormat, Gateway: id.Gateway, LogID: id.LogID, Sink: id.Sink, Generation: id.Generation}
	switch {
	case errors.Is(err, ErrNoBucket):
		missing := ErrNoBucket
		if named, ok := errors.AsType[*NoBucketError](err); ok {
			missing = named
		}
		if absent := id.Unclaimed(missing.Error()); absent != nil {
			return want, absent
		}
		return want, fmt.Errorf("%w: create it, or correct its name", missing)
	case errors.Is(err, errUnowned):
		found := "_forebay/ is empty (if you changed " + s.cfg.stateKey() + ", move _forebay/ to the new location)"
		if err := id.Unclaimed(found); err != nil || id.Accepted {
			return want, err
		}
		return want, s.checkNoBatches(ctx)
	case err != nil:
		return want, err
	}
	if id.Was != "" && got.Sink == id.Was {
		got.Sink = id.Sink
	}
	if of := got.claim().Differs(want.claim(), ""); of != "" {
		return want, sinks.Permanent(fmt.Errorf("%w: it belongs to %s: %s", sinks.ErrForeign, of, sinks.Elsewhere(s.cfg.folderKeys())))
	}
	want.Generation = max(want.Generation, got.Generation)
	return want, nil
}

// checkNoBatches refuses a store that has no owner but holds a batch.
func (s *Sink) checkNoBatches(ctx context.Context) error {
	seen := 0
	for name, err := range s.store.List(ctx, "") {
		if err != nil {
			return fmt.Errorf("listing the objects: %w", err)
		}
		if id, ok := format.BatchOf(name); ok {
			if _, _, err := s.findOwner(ctx); err == nil {
				return errors.New("the destination was claimed concurrently; the sink will check its owner again")
			} else if !errors.Is(err, errUnowned) {
				return err
			}
			return sinks.Permanent(fmt.Errorf("found a file of batch %v, but no owner under _forebay/: %w: move the existing objects elsewhere, or %s",
				record.ShortBatch(id), sinks.ErrForeign, sinks.Elsewhere(s.cfg.FolderKey)))
		}
		seen++
		if seen == maxStrangers {
			break
		}
	}
	return nil
}

// probe refuses a store that lets a second put replace an object.
func (s *Sink) probe(ctx context.Context) error {
	e := entry{probeKind, s.id.Lane, s.id.Term, rand.Text()}
	if err := s.put(ctx, e); err != nil {
		return err
	}
	second := s.state.PutIfAbsent(ctx, e.name(), []byte("a second put\n"))
	if second != nil && !errors.Is(second, ErrExists) {
		return fmt.Errorf("testing conditional writes: %w", second)
	}
	// A newer leader removes the probes of lower terms, perhaps between the two puts.
	if second == nil {
		if v, err := s.look(ctx); err != nil {
			return err
		} else if v.term > s.id.Term {
			return s.fenced(v)
		}
	}
	if err := s.state.Delete(ctx, e.name()); err != nil {
		return fmt.Errorf("deleting %s: %w", e.name(), err)
	}
	if second == nil {
		return sinks.Permanent(errors.New("the store ignores If-None-Match, so two leaders could write the same batch: use a store, or a version of this store, that supports conditional writes"))
	}
	return nil
}

// put is putStanding without positions.
func (s *Sink) put(ctx context.Context, e entry) error { return s.putStanding(ctx, e, "") }

// fence writes our term, and fails if there is a higher one. It returns a view only when two
// consecutive listings agree, because a deposed leader may still be moving the cursor.
func (s *Sink) fence(ctx context.Context) (*view, error) {
	if err := s.put(ctx, s.termEntry()); err != nil {
		return nil, err
	}
	var before []entry
	for range 2 * maxLooks {
		v, err := s.look(ctx)
		switch {
		case err != nil:
			return nil, err
		case v.term > s.id.Term:
			return nil, s.fenced(v)
		case v.hasOurTerm && slices.Equal(before, v.entries):
			return v, nil
		}
		before = v.entries
	}
	return nil, errChanging
}
