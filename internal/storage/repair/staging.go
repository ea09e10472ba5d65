package repair

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"forebay/internal/base/advice"
	"forebay/internal/storage/logfile"
)

const (
	// QuarantineDir is the directory that keeps what repairs took out, each under its Stamp.
	QuarantineDir = "quarantine"
	// StampLayout formats a time in the name of a file. Such names sort by time.
	StampLayout = "20060102T150405.000Z"

	stagedDir = "new"
)

// Stamp formats the time of a repair for the name of a file.
func Stamp(at time.Time) string { return at.UTC().Format(StampLayout) }

// LossReportName names the file that lists what an operator gave up in the repair with this stamp.
// The file lies in the log's directory.
func LossReportName(stamp string) string { return "repair-" + stamp + ".txt" }

// staging collects the new files of one repair, and then swaps them in.
// Amend, Patch and Mend change a log through it alone.
type staging struct {
	h    *Held
	s    *logfile.Survey
	noun string    // names the repair in errors: "repair" or "import"
	at   time.Time // names the place

	place   string   // the repair's directory in QuarantineDir; "" until it is needed
	replace []string // the staged files, relative to the log's directory
	begun   bool     // the swap file may exist, so the place must stay
}

// prepare makes the place, once.
func (st *staging) prepare() error {
	if st.place != "" {
		return nil
	}
	place := filepath.Join(QuarantineDir, Stamp(st.at))
	staged := filepath.Join(place, stagedDir)
	for _, dir := range []string{
		QuarantineDir, place, filepath.Join(place, logfile.SegmentsDir),
		staged, filepath.Join(staged, logfile.SegmentsDir),
	} {
		if err := st.h.files.MkdirAll(st.h.abs(dir)); err != nil {
			return fmt.Errorf("creating the directories for the %s: %w", st.noun, err)
		}
	}
	st.place = place
	return nil
}

// path returns the path of the staged file that will replace rel.
func (st *staging) path(rel string) string {
	return st.h.abs(filepath.Join(st.place, stagedDir, rel))
}

// put stages a file that will replace rel, and syncs it.
func (st *staging) put(rel string, write func(logfile.File) error) error {
	if err := st.prepare(); err != nil {
		return err
	}
	st.replace = append(st.replace, rel)
	return st.h.writeSynced(st.path(rel), os.O_CREATE|os.O_RDWR|os.O_TRUNC, write)
}

// writeAt returns a function for put that writes b at an offset.
func writeAt(b []byte, off int64) func(logfile.File) error {
	return func(f logfile.File) error {
		_, err := f.WriteAt(b, off)
		return err
	}
}

// commitLog stages a manifest and a mark in a new epoch, and commits. The log then consists of
// exactly the segments in seals, and lastCRC is the checksum of its last entry. Other segments and
// the files in remove go into quarantine. Leftovers of a trim are deleted.
func (st *staging) commitLog(c logfile.Manifest, seals []logfile.Seal, lastCRC uint32, remove []string) (string, error) {
	last := seals[len(seals)-1]
	c.Seq++
	c.Epoch = max(c.Epoch, st.s.MarkEpoch) + 1
	c.Synced, c.Resetting = last.Last, false
	mark := logfile.Mark{
		Epoch: c.Epoch, Index: last.Last, Segment: last.First, Offset: last.Size, CRC: lastCRC,
	}
	err := st.put(logfile.ManifestName, writeAt(logfile.EncodeManifest(c, seals[:len(seals)-1]), 0))
	if err == nil {
		err = st.put(logfile.MarkName, writeAt(logfile.EncodeMarks(mark), 0))
	}
	if err != nil {
		return "", fmt.Errorf("preparing the %s: %w", st.noun, err)
	}
	slices.Sort(st.replace)
	remove = slices.Clone(remove)
	for _, sv := range st.s.Segments {
		if !slices.ContainsFunc(seals, func(sl logfile.Seal) bool { return sl.First == sv.First }) {
			remove = append(remove, logfile.RelSegment(sv.First))
		}
	}
	var leftovers []string
	for _, name := range st.s.Leftovers {
		if rel := filepath.Join(logfile.SegmentsDir, name); !slices.Contains(st.replace, rel) {
			leftovers = append(leftovers, rel)
		}
	}
	return st.commit(remove, leftovers)
}

// commit swaps the staged files in. Foreign files and those in remove go into quarantine, and
// leftovers are deleted. It returns the place once the swap has begun, even with an error.
func (st *staging) commit(remove, leftovers []string) (string, error) {
	if err := st.prepare(); err != nil {
		return "", err
	}
	sw := &logfile.Swap{Quarantine: st.place, Replace: st.replace, Remove: remove}
	for _, name := range st.s.Foreign {
		sw.Remove = append(sw.Remove, filepath.Join(logfile.SegmentsDir, name))
	}
	err := st.h.begin(sw, leftovers)
	st.begun = sw.Version > 0 // a write that failed may still have reached the disk
	if err != nil {
		return "", advice.While(err, "starting the %s", st.noun)
	}
	return st.place, st.h.carryOut(sw)
}

// discard removes the place and the staged files, unless the swap has begun.
// It ignores errors, because a file that stays there does no harm.
func (st *staging) discard() {
	if st.place == "" || st.begun {
		return
	}
	others := []string{logfile.ManifestName, logfile.MarkName, logfile.SegmentsDir, ""}
	for _, rel := range slices.Concat(st.replace, others) {
		_ = st.h.files.Remove(st.path(rel))
	}
	_ = st.h.files.Remove(st.h.abs(filepath.Join(st.place, logfile.SegmentsDir)))
	_ = st.h.files.Remove(st.h.abs(st.place))
}
