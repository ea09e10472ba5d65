package iceberg

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
)

const (
	// maxMergeBytes bounds the files that become one, and all that one compaction reads.
	maxMergeBytes = 128 << 20
	// groupFiles is the number of files in a full group.
	groupFiles = 16
	// The lowest tier has the files below tinyBytes. Each further one ends groupFiles times higher.
	tinyBytes = 16 << 10
	// A file above cheapBytes is not copied for leftovers that are lopsided times smaller.
	cheapBytes, lopsided = 1 << 20, 4
)

// tiering chooses the data files that one lane merges. It does no I/O.
//
// All lanes find the same groups, and later files do not change them. A group is left to the lane
// that has written its newest file. So lanes need no coordinator to keep out of each other's way.
type tiering struct {
	lane uint32
	// target bounds the bytes of a group. A file of half that is large enough.
	target int64
	// Any lane takes a group with no sequence number above abandoned. A partition with none above
	// quiet does not wait for full tiers.
	abandoned, quiet int64
	// skipped has the locations of files that could not be read.
	skipped map[string]bool
}

// mergeGroup is some files of one partition that become one.
type mergeGroup []*liveFile

func (g mergeGroup) size() (bytes int64) {
	for _, f := range g {
		bytes += f.size
	}
	return bytes
}

func (g mergeGroup) newest() *liveFile { return slices.MaxFunc(g, byAge) }

func byAge(a, b *liveFile) int {
	return cmp.Or(cmp.Compare(a.sequence, b.sequence), strings.Compare(a.location, b.location))
}

// writer returns the lane in a file's name. ok is false for another program's file.
func writerOf(f *liveFile) (lane uint32, ok bool) {
	kind, rest, _ := strings.Cut(path.Base(f.location), "-")
	number, _, _ := strings.Cut(rest, "-")
	n, err := strconv.ParseUint(number, 10, 32)
	return uint32(n), err == nil && (kind == "batch" || kind == "merged")
}

// groups returns the lane's work, in no order.
func (t tiering) groups(files []*liveFile) (all []mergeGroup) {
	small := map[partitionID]mergeGroup{}
	for _, f := range files {
		switch {
		case !t.mayRewrite(f):
		case f.isSparse():
			all = append(all, mergeGroup{f})
		case f.size < t.target/2:
			small[f.partition.id] = append(small[f.partition.id], f)
		}
	}
	for _, partition := range small {
		all = append(all, t.groupsIn(partition)...)
	}
	return slices.DeleteFunc(all, t.isAnothers)
}

func (t tiering) mayRewrite(f *liveFile) bool {
	_, ours := writerOf(f)
	skipped := func(f *tableFile) bool { return t.skipped[f.location] }
	return ours && f.size <= t.target && f.check() == nil && !skipped(f.tableFile) && !slices.ContainsFunc(f.deletes, skipped)
}

func (t tiering) isAnothers(g mergeGroup) bool {
	newest := g.newest()
	lane, _ := writerOf(newest)
	return lane != t.lane && newest.sequence > t.abandoned
}

// groupsIn takes the small files of one partition.
func (t tiering) groupsIn(files mergeGroup) (full []mergeGroup) {
	slices.SortFunc(files, byAge)
	tiers := map[int]mergeGroup{}
	for _, f := range files {
		level := 0
		for n := f.size; n >= tinyBytes; n /= groupFiles {
			level++
		}
		if tiers[level].size()+f.size > t.target {
			full = append(full, tiers[level])
			tiers[level] = nil
		}
		tiers[level] = append(tiers[level], f)
		if len(tiers[level]) == groupFiles {
			full = append(full, tiers[level])
			tiers[level] = nil
		}
	}
	if len(full) > 0 || files.newest().sequence > t.quiet {
		return full
	}
	return t.leftovers(files)
}

// leftovers returns at most one group, of the smallest files.
func (t tiering) leftovers(g mergeGroup) []mergeGroup {
	slices.SortStableFunc(g, func(a, b *liveFile) int { return cmp.Compare(a.size, b.size) })
	for ; len(g) > 1; g = g[:len(g)-1] {
		largest := g[len(g)-1].size
		if g.size() <= t.target && largest <= max(cheapBytes, lopsided*(g.size()-largest)) {
			slices.SortFunc(g, byAge)
			return []mergeGroup{g}
		}
	}
	return nil
}
