// Package mergeplan chooses the small data files that a lane of the Iceberg sink merges. It
// performs no I/O and reads no clock. A [Planner] turns what the lane has observed into a [Rule],
// and the Rule divides the table's files into groups.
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
	// MaxMergeBytes bounds the size of one group, and also the total that one compaction reads.
	MaxMergeBytes = 128 << 20
	// groupFiles is the number of files in a full group.
	groupFiles = 16
	// The lowest tier contains the files smaller than tinyBytes. The limit of each further tier is
	// groupFiles times higher.
	tinyBytes = 16 << 10
	// CheapBytes is the size up to which rewriting a file is always worthwhile.
	CheapBytes = 1 << 20
	// A larger file is not rewritten just to absorb leftovers that are lopsided times smaller.
	lopsided = 4
)

// Rule chooses the data files that one lane merges.
//
// All lanes compute the same groups, and files that are added later do not change them. Each group
// is assigned to the lane that wrote its newest file, so lanes avoid conflicts without a
// coordinator.
type Rule struct {
	Lane uint32
	// Target bounds the bytes of a group. A file of half that size is large enough not to be
	// merged.
	Target int64
	// Any lane may merge a group that has no sequence number above Abandoned. A partition that has
	// none above Quiet is merged without waiting for its tiers to fill.
	Abandoned, Quiet int64
	// Skipped contains the locations of files that could not be read.
	Skipped map[string]bool
}

// Group lists files of one partition that are merged into one file.
type Group []*tablefile.DataFile

// Size returns the total size of the group's files.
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

// writerOf returns the lane that a file's name identifies. ok is false if another program wrote the
// file.
func writerOf(f *tablefile.DataFile) (lane uint32, ok bool) {
	kind, rest, _ := strings.Cut(path.Base(f.Location), "-")
	number, _, _ := strings.Cut(rest, "-")
	n, err := strconv.ParseUint(number, 10, 32)
	return uint32(n), err == nil && (kind == "batch" || kind == "merged")
}

// Groups returns the groups that the lane should merge, in no particular order.
func (r Rule) Groups(files []*tablefile.DataFile) (all []Group) {
	small := map[tablefile.PartitionID]Group{}
	for _, f := range files {
		if !r.mayRewrite(f) {
			continue
		}
		switch {
		case f.IsSparse():
			all = append(all, Group{f})
		case f.Size < r.Target/2:
			small[f.Partition.ID] = append(small[f.Partition.ID], f)
		}
	}
	for _, partition := range small {
		all = append(all, r.groupsIn(partition)...)
	}
	return slices.DeleteFunc(all, r.belongsToAnotherLane)
}

func (r Rule) mayRewrite(f *tablefile.DataFile) bool {
	_, ours := writerOf(f)
	skipped := func(f *tablefile.File) bool { return r.Skipped[f.Location] }
	if !ours || f.Size > r.Target || f.CheckWritable() != nil {
		return false
	}
	return !skipped(f.File) && !slices.ContainsFunc(f.Deletes, skipped)
}

func (r Rule) belongsToAnotherLane(g Group) bool {
	newest := g.newest()
	lane, _ := writerOf(newest)
	return lane != r.Lane && newest.Sequence > r.Abandoned
}

// groupsIn divides the small files of one partition into groups.
func (r Rule) groupsIn(files Group) (full []Group) {
	slices.SortFunc(files, byAge)
	tiers := map[int]Group{}
	for _, f := range files {
		level := 0
		for n := f.Size; n >= tinyBytes; n /= groupFiles {
			level++
		}
		if tiers[level].Size()+f.Size > r.Target {
			full = append(full, tiers[level])
			tiers[level] = nil
		}
		tiers[level] = append(tiers[level], f)
		if len(tiers[level]) == groupFiles {
			full = append(full, tiers[level])
			tiers[level] = nil
		}
	}
	if len(full) > 0 || files.newest().Sequence > r.Quiet {
		return full
	}
	return r.leftovers(files)
}

// leftovers returns at most one group, which consists of the smallest files.
func (r Rule) leftovers(g Group) []Group {
	slices.SortStableFunc(g, func(a, b *tablefile.DataFile) int { return cmp.Compare(a.Size, b.Size) })
	for ; len(g) > 1; g = g[:len(g)-1] {
		largest := g[len(g)-1].Size
		if g.Size() <= r.Target && largest <= max(CheapBytes, lopsided*(g.Size()-largest)) {
			slices.SortFunc(g, byAge)
			return []Group{g}
		}
	}
	return nil
}
