package mergeplan

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks/internal/kind/iceberg/tablefile"
)

const (
	// MaxMergeBytes bounds the files that become one, and all that one compaction reads.
	MaxMergeBytes = 128 << 20
	// groupFiles is the number of files in a full group.
	groupFiles = 16
	// The lowest tier has the files below tinyBytes. Each further one ends groupFiles times higher.
	tinyBytes = 16 << 10
	// A file above cheapBytes is not copied for leftovers that are lopsided times smaller.
	CheapBytes, lopsided = 1 << 20, 4
)

// Rule chooses the data files that one lane merges. It does no I/O.
//
// All lanes find the same groups, and later files do not change them. A group is left to the lane
// that has written its newest file. So lanes need no coordinator to keep out of each other's way.
type Rule struct {
	Lane uint32
	// Target bounds the bytes of a group. A file of half that is large enough.
	Target int64
	// Any lane takes a group with no sequence number above abandoned. A partition with none above
	// quiet does not wait for full tiers.
	Abandoned, Quiet int64
	// Skipped has the locations of files that could not be read.
	Skipped map[string]bool
}

// Group is some files of one partition that become one.
type Group []*tablefile.DataFile

func (g Group) Size() (bytes int64) {
	for _, f := range g {
		bytes += f.Size
	}
	return bytes
}

func (g Group) newest() *tablefile.DataFile { return slices.MaxFunc(g, byAge) }

func byAge(a, b *tablefile.DataFile) int {
	return cmp.Or(cmp.Compare(a.Sequence, b.Sequence), strings.Compare(a.Location, b.Location))
}

// writer returns the lane in a file's name. ok is false for another program's file.
func writerOf(f *tablefile.DataFile) (lane uint32, ok bool) {
	kind, rest, _ := strings.Cut(path.Base(f.Location), "-")
	number, _, _ := strings.Cut(rest, "-")
	n, err := strconv.ParseUint(number, 10, 32)
	return uint32(n), err == nil && (kind == "batch" || kind == "merged")
}

// Groups returns the lane's work, in no order.
func (t Rule) Groups(files []*tablefile.DataFile) (all []Group) {
	small := map[tablefile.PartitionID]Group{}
	for _, f := range files {
		switch {
		case !t.mayRewrite(f):
		case f.IsSparse():
			all = append(all, Group{f})
		case f.Size < t.Target/2:
			small[f.Partition.ID] = append(small[f.Partition.ID], f)
		}
	}
	for _, partition := range small {
		all = append(all, t.groupsIn(partition)...)
	}
	return slices.DeleteFunc(all, t.belongsToAnotherLane)
}

func (t Rule) mayRewrite(f *tablefile.DataFile) bool {
	_, ours := writerOf(f)
	skipped := func(f *tablefile.File) bool { return t.Skipped[f.Location] }
	return ours && f.Size <= t.Target && f.CheckWritable() == nil && !skipped(f.File) && !slices.ContainsFunc(f.Deletes, skipped)
}

func (t Rule) belongsToAnotherLane(g Group) bool {
	newest := g.newest()
	lane, _ := writerOf(newest)
	return lane != t.Lane && newest.Sequence > t.Abandoned
}

// groupsIn takes the small files of one partition.
func (t Rule) groupsIn(files Group) (full []Group) {
	slices.SortFunc(files, byAge)
	tiers := map[int]Group{}
	for _, f := range files {
		level := 0
		for n := f.Size; n >= tinyBytes; n /= groupFiles {
			level++
		}
		if tiers[level].Size()+f.Size > t.Target {
			full = append(full, tiers[level])
			tiers[level] = nil
		}
		tiers[level] = append(tiers[level], f)
		if len(tiers[level]) == groupFiles {
			full = append(full, tiers[level])
			tiers[level] = nil
		}
	}
	if len(full) > 0 || files.newest().Sequence > t.Quiet {
		return full
	}
	return t.leftovers(files)
}

// leftovers returns at most one group, of the smallest files.
func (t Rule) leftovers(g Group) []Group {
	slices.SortStableFunc(g, func(a, b *tablefile.DataFile) int { return cmp.Compare(a.Size, b.Size) })
	for ; len(g) > 1; g = g[:len(g)-1] {
		largest := g[len(g)-1].Size
		if g.Size() <= t.Target && largest <= max(CheapBytes, lopsided*(g.Size()-largest)) {
			slices.SortFunc(g, byAge)
			return []Group{g}
		}
	}
	return nil
}
