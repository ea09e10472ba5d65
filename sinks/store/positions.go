package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"
)

// keptManifests bounds the positions in memory. A cursor that lags further reads its manifest.
const keptManifests = 16

// standing is the content of a cursor object, and of a positions object that overrides it.
type standing struct {
	owner
	Positions string `json:"positions,omitempty"`
}

// manifestID names one revision of a batch's manifest.
type manifestID struct {
	seq      uint64
	revision int
}

// putStanding makes one of the sink's own objects with a copy of the owner, unless it exists.
func (s *Sink) putStanding(ctx context.Context, e entry, positions string) error {
	content, err := json.Marshal(standing{s.owner, positions})
	if err != nil {
		return err
	}
	if err := s.state.PutIfAbsent(ctx, e.name(), append(content, '\n')); err != nil && !errors.Is(err, ErrExists) {
		return fmt.Errorf("writing %s: %w", e.name(), err)
	}
	return nil
}

// remember keeps the positions of a stored manifest, which saves a request for the next cursor.
func (s *Sink) remember(m *manifest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.positions[manifestID{m.seq, m.revision}] = m.Positions
	maps.DeleteFunc(s.positions, func(id manifestID, _ string) bool {
		return id.seq < s.at.cursor || id.seq+keptManifests <= m.seq
	})
}

// positionsAfter returns the positions in a batch's manifest, or "" if the view has none.
func (s *Sink) positionsAfter(ctx context.Context, v *view, seq uint64) (string, error) {
	revision, there := v.manifests[seq]
	if !there {
		return "", nil
	}
	s.mu.Lock()
	text, known := s.positions[manifestID{seq, revision}]
	s.mu.Unlock()
	if known {
		return text, nil
	}
	m, err := s.readManifest(ctx, seq, revision)
	if m == nil || m.void {
		return "", err
	}
	return m.Positions, nil
}

// positionsBelow returns the newest stored positions below a batch. They hold for that batch too,
// if the batches in between were empty.
func (s *Sink) positionsBelow(ctx context.Context, v *view, next uint64) (string, error) {
	if seq := v.newestBelow(next); seq > 0 {
		return s.positionsAfter(ctx, v, seq)
	}
	return s.positionsAtCursor(ctx, v)
}

// positionsAtCursor reads the positions of the view's cursor.
func (s *Sink) positionsAtCursor(ctx context.Context, v *view) (string, error) {
	if v.cursor == 0 {
		return "", nil
	}
	e := s.cursorEntry(v.cursor)
	if revision := v.highest(positionsKind); revision > 0 {
		e = s.entryAt(positionsKind, v.cursor, revision)
	}
	var stored standing
	err := s.read(ctx, e.name(), &stored)
	return stored.Positions, err
}

// restate gives the cursor the positions of Open. A cursor that was there already cannot be
// overwritten, so a positions object is put beside it.
func (s *Sink) restate(ctx context.Context) error {
	if s.id.Positions == "" {
		return nil
	}
	for range maxLooks {
		v, err := s.verify(ctx, 0)
		if err != nil || v.cursor != s.id.Next.Seq {
			return err
		}
		if stored, err := s.positionsAtCursor(ctx, v); err != nil || stored == s.id.Positions {
			return err
		}
		if err := s.putStanding(ctx, s.entryAt(positionsKind, v.cursor, v.highest(positionsKind)+1), s.id.Positions); err != nil {
			return err
		}
	}
	return errChanging
}

// entryAt names an object that counts only while the lane has the given cursor.
func (s *Sink) entryAt(kind string, cursor, rest uint64) entry {
	return entry{kind, s.id.Lane, cursor, strconv.FormatUint(rest, 10)}
}

// highest returns the highest rest among the entries of a kind at the view's cursor, or 0.
func (v *view) highest(kind string) (highest uint64) {
	for _, e := range v.entries {
		if rest, err := strconv.ParseUint(e.rest, 10, 64); err == nil && e.kind == kind && e.number == v.cursor {
			highest = max(highest, rest)
		}
	}
	return highest
}
