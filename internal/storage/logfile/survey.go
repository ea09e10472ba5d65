package logfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Survey describes a log's directory by its names, sizes, manifest and mark. No entry is read for
// it, and nothing is changed.
type Survey struct {
	Files       Files
	Paths       Paths
	Fresh       bool // the directory has no log yet
	Manifest    Manifest
	Seals       map[uint64]Seal // by the segment's first entry
	sealRecords int             // whole seals in the manifest, dead ones included
	LostSeals   int             // seals that are not whole
	Mark        Mark            // zero unless it is of the manifest's epoch
	Synced      uint64          // the last entry that is known to be synced
	Segments    []Segment       // ascending, from Manifest.First on
	Leftovers   []string        // names below Manifest.First, left by a trim
	Foreign     []string        // other files in the folder of the segments
	// MarkEpoch is the mark's epoch, or 0 if there is no whole mark.
	MarkEpoch uint64
	Damage    []*CorruptError
}

// Segment is one segment file. Seal is nil if the manifest has none for it.
type Segment struct {
	First uint64
	Size  int64
	Seal  *Seal
}

func (s *Survey) addDamage(file string, off int64, index uint64, expected, found string, err error) {
	s.Damage = append(s.Damage, &CorruptError{
		Dir: s.Paths.Dir, Segment: file, Offset: off, Index: index, Expected: expected, Found: found, Err: err,
	})
}

// TakeSurvey looks at a directory, and collects damage in Survey.Damage. It returns an error for a
// newer version, for a read that the system refused, and if it cannot list the segments.
func TakeSurvey(files Files, p Paths) (*Survey, error) {
	s := &Survey{Files: files, Paths: p, Seals: map[uint64]Seal{}}
	// Read the mark first. A running log then already has everything that the mark promises.
	markBytes, unread := readSmall(files, p.Mark, slotArea)
	haveManifest, err := s.readManifest()
	if err != nil {
		return nil, err
	}
	names, err := s.listSegments()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		// This ends the survey: without the names nobody can say what is missing.
		return nil, p.ReadError(SegmentsDir, -1, 0, err)
	}
	if !haveManifest && errors.Is(unread, fs.ErrNotExist) && len(names) == 0 && len(s.Damage) == 0 {
		s.Fresh = true
		return s, nil
	}
	if s.Manifest.Resetting {
		return s, nil
	}
	if !haveManifest {
		s.addDamage(ManifestName, -1, 0, "the manifest", "no such file", nil)
	}
	if err := s.readMark(markBytes, unread); err != nil {
		return nil, err
	}
	if err := s.readNames(names); err != nil {
		return nil, err
	}
	s.checkNames()
	return s, nil
}

// listSegments lists the segments, at most twice. A listing is not atomic. If a running log
// creates two segments meanwhile, the listing may show only the later one. Segments are created in
// order, so a second listing is complete up to the last segment of the first listing. Later
// segments are left out.
func (s *Survey) listSegments() ([]fs.DirEntry, error) {
	names, err := s.Files.List(s.Paths.Segments)
	if err != nil {
		return names, err
	}
	var last uint64
	mayHaveHole := false
	for _, e := range names {
		first, ok := ParseSegment(e.Name())
		if !ok || first < s.Manifest.First {
			continue
		}
		// Only a seal says where a segment ends. Without one, the names cannot rule out a hole.
		if seal, sealed := s.Seals[last]; last > 0 && (!sealed || seal.Last+1 != first) {
			mayHaveHole = true
		}
		last = first
	}
	if !mayHaveHole {
		return names, nil
	}
	names, err = s.Files.List(s.Paths.Segments)
	return slices.DeleteFunc(names, func(e fs.DirEntry) bool {
		first, ok := ParseSegment(e.Name())
		return ok && first > last
	}), err
}

// unreadable records a failed read as damage. It returns the error instead if it is not damage.
func (s *Survey) unreadable(file string, off int64, err error) error {
	err = s.Paths.ReadError(file, off, 0, err)
	var damage *CorruptError
	if !errors.As(err, &damage) {
		return err
	}
	s.Damage = append(s.Damage, damage)
	return nil
}

func (s *Survey) readManifest() (bool, error) {
	f, err := s.Files.Open(s.Paths.Manifest, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return true, s.unreadable(ManifestName, -1, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return true, s.unreadable(ManifestName, -1, err)
	}
	b, err := readUpTo(f, int(size))
	if err != nil {
		return true, s.unreadable(ManifestName, int64(len(b)), err)
	}
	c, seals, lost, err := decodeManifest(b, s.Paths.Manifest)
	if _, ok := errors.AsType[*VersionError](err); ok {
		return false, err
	}
	if err != nil {
		s.addDamage(ManifestName, 0, 0, "a manifest", err.Error(), nil)
		return true, nil
	}
	s.Manifest, s.LostSeals, s.sealRecords, s.Synced = c, lost, len(seals), c.Synced
	for _, seal := range seals {
		if seal.First >= c.First {
			s.Seals[seal.First] = seal
		}
	}
	return true, nil
}

// readMark decodes the mark's bytes. unread is the error from reading them.
func (s *Survey) readMark(b []byte, unread error) error {
	if errors.Is(unread, fs.ErrNotExist) {
		s.addDamage(MarkName, -1, 0, "the mark", "no such file", nil)
		return nil
	}
	if unread != nil {
		return s.unreadable(MarkName, int64(len(b)), unread)
	}
	m, err := decodeMarks(b, s.Paths.Mark)
	if _, ok := errors.AsType[*VersionError](err); ok {
		return err
	}
	if err != nil {
		s.addDamage(MarkName, 0, 0, "a mark", err.Error(), nil)
		return nil
	}
	s.MarkEpoch = m.Epoch
	switch {
	case s.Manifest.Epoch == 0: // the manifest is damaged
	case m.Epoch > s.Manifest.Epoch:
		s.addDamage(MarkName, 0, 0, fmt.Sprintf("a mark of epoch %d", s.Manifest.Epoch),
			fmt.Sprintf("a mark of epoch %d", m.Epoch), nil)
	case m.Epoch == s.Manifest.Epoch:
		s.Mark, s.Synced = m, max(s.Synced, m.Index)
	}
	return nil
}

func (s *Survey) readNames(names []fs.DirEntry) error {
	for _, e := range names {
		first, ok := ParseSegment(e.Name())
		if !ok || !e.Type().IsRegular() {
			s.Foreign = append(s.Foreign, e.Name())
			s.addDamage(filepath.Join(SegmentsDir, e.Name()), -1, 0,
				"only segment files in this directory", "an unrelated file", nil)
			continue
		}
		// Check leftovers, too: tidwall/wal cannot list the directory if one has a bad inode.
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // a running log has just trimmed it
		}
		if err != nil {
			return s.Paths.ReadError(RelSegment(first), -1, first, err)
		}
		if first < s.Manifest.First {
			s.Leftovers = append(s.Leftovers, e.Name())
			continue
		}
		sv := Segment{First: first, Size: info.Size()}
		if seal, ok := s.Seals[first]; ok {
			sv.Seal = &seal
		}
		s.Segments = append(s.Segments, sv)
	}
	return nil
}

// checkNames compares the names and sizes with manifest and mark.
func (s *Survey) checkNames() {
	if len(s.Segments) == 0 {
		s.addDamage(RelSegment(s.Manifest.First), -1, s.Manifest.First, "the log's first segment", "no segments", nil)
		return
	}
	if c := s.Manifest; c.Epoch > 0 && s.Segments[0].First != c.First {
		s.addDamage(RelSegment(c.First), -1, c.First, "the log's first segment",
			"no such file; the first is "+SegmentName(s.Segments[0].First), nil)
	}
	last := len(s.Segments) - 1
	for i, sv := range s.Segments {
		if sv.Seal == nil {
			continue
		}
		if sv.Size != sv.Seal.Size {
			at := min(sv.Size, sv.Seal.Size)
			s.addDamage(RelSegment(sv.First), at, 0,
				fmt.Sprintf("a finished segment of %d bytes", sv.Seal.Size), fmt.Sprintf("%d bytes", sv.Size), nil)
		}
		if i < last && s.Segments[i+1].First != sv.Seal.Last+1 {
			s.addDamage(RelSegment(sv.Seal.Last+1), -1, sv.Seal.Last+1, "the segment after "+SegmentName(sv.First),
				"no such file; the next is "+SegmentName(s.Segments[i+1].First), nil)
		}
	}
	if s.Mark.Segment > s.Segments[last].First {
		s.addDamage(RelSegment(s.Mark.Segment), s.Mark.Offset, s.Mark.Index,
			fmt.Sprintf("the segment that was synced up to entry %d",
				s.Mark.Index), "no such file; the last is "+SegmentName(s.Segments[last].First), nil)
	}
}

// Err returns the first damage and a count of the rest, or nil if there is no damage.
func (s *Survey) Err() error {
	if len(s.Damage) == 0 {
		return nil
	}
	if more := len(s.Damage) - 1; more > 0 {
		return fmt.Errorf("%w (and %d more)", s.Damage[0], more)
	}
	return s.Damage[0]
}
