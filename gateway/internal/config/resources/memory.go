package resources

import (
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"forebay/internal/base/budget"
	"forebay/internal/base/system"
	"forebay/internal/record"
)

// AvailableMemory is the most memory that this process may use, in bytes. It is the least of the
// machine's memory, the limits of the process, and those of its control groups. node.memory plays
// no part: it is only a budget for buffers.
func AvailableMemory() int64 {
	least := int64(math.MaxInt64)
	if machine, err := system.Memory(); err == nil {
		least = machine
	}
	for _, kind := range []int{unix.RLIMIT_AS, unix.RLIMIT_DATA} {
		var limit unix.Rlimit
		if unix.Getrlimit(kind, &limit) == nil && limit.Cur < uint64(least) {
			least = int64(limit.Cur)
		}
	}
	groups, _ := os.ReadFile("/proc/self/cgroup")
	return controlGroups("/sys/fs/cgroup", string(groups), least)
}

// controlGroups looks for a lower limit in the groups of the process and in their parents. In a
// container the names are those of the host, and the container's own group is the root.
func controlGroups(root, groups string, least int64) int64 {
	for line := range strings.Lines(groups) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 {
			continue
		}
		file, top := "memory.max", root
		switch parts[1] {
		case "":
		case "memory":
			file, top = "memory.limit_in_bytes", filepath.Join(root, "memory")
		default:
			continue
		}
		for dir := filepath.Join(top, parts[2]); strings.HasPrefix(dir, top); dir = filepath.Dir(dir) {
			text, err := os.ReadFile(filepath.Join(dir, file))
			if n, bad := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && bad == nil && n > 0 {
				least = min(least, n)
			}
		}
	}
	return least
}

// unpackShare bounds an unpacked producer batch to this fraction of the available memory. A record
// passes about ten buffers of its size, in the receiver, the log and each sink.
const unpackShare = 16

// MaxUnpacked bounds an unpacked producer batch, in bytes.
func MaxUnpacked() int64 { return min(record.MaxBody, AvailableMemory()/unpackShare) }

// encodingShare is the fraction of node.memory with which sinks encode on several cores.
const encodingShare = 5

// Encoding returns the budget that all sinks and lanes of a node share for that.
func Encoding(nodeMemory int64) *budget.Budget { return budget.New(nodeMemory / encodingShare) }

// cacheShare is the fraction of node.memory that sinks may keep between their deliveries.
const cacheShare = 8

// Caches returns the budget that all sinks and lanes of a node share for that.
func Caches(nodeMemory int64) *budget.Budget { return budget.New(nodeMemory / cacheShare) }

// Reservations returns the queue through which all sinks and lanes of a node take turns with large
// records and compactions. They share half of node.memory. If some are slow, the others may proceed
// within half of the memory that the process can have.
func Reservations(nodeMemory int64) *budget.Queue {
	return budget.NewQueue(nodeMemory/2, AvailableMemory()/2)
}
