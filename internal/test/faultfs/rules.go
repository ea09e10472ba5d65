package faultfs

import (
	"fmt"
	"math/rand/v2"
	"path"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Op is a set of kinds of operation.
type Op uint32

// The operations that rules match and traces record.
const (
	OpOpen     Op = 1 << iota
	OpCreate      // of a file that did not exist
	OpRead        // a read that the page cache does not answer
	OpWrite       // at most 1 MiB: the kernel splits larger writes
	OpTruncate    // also an open with O_TRUNC
	OpAllocate    // fallocate
	OpSync        // fsync and fdatasync of a file
	OpSyncDir
	OpMkdir
	OpRename // matched by the old path and by the new one
	OpLink
	OpUnlink
	OpRmdir
	OpReadDir
	OpStatFS

	AnyOp Op = 1<<iota - 1
	// OpChange is every operation that changes the disk's contents.
	OpChange = OpCreate | OpWrite | OpTruncate | OpAllocate | OpMkdir | OpRename | OpLink | OpUnlink | OpRmdir
)

// Rule says which operations fail, and how. Path, Op, Off and Len select operations. Nth, Times
// and Probability choose the hits among them. The other fields are the effect.
type Rule struct {
	// Path is a pattern: * and ? match within a name, ** across directories. A pattern without a
	// slash matches the last name. Otherwise it matches the whole path, where "/" is the mount
	// point. An empty pattern matches everything.
	Path string
	// Op selects the kinds of operation. 0 means AnyOp.
	Op Op
	// Off and Len select the reads and writes that touch a range of the file, like a bad sector. A
	// Len of 0 means the whole file.
	Off, Len int64
	// Nth is the first matching operation to hit, counted from 1. 0 means 1.
	Nth int
	// Times bounds the number of hits. 0 means no limit.
	Times int
	// Probability is the chance of a hit from the Nth match on, drawn from Seed. 0 means 1.
	Probability float64
	Seed        uint64

	// Errno is the error to return. A rule without any effect returns EIO.
	Errno syscall.Errno
	// Short limits a write to this many bytes. The write returns Errno, or the short count if
	// Errno is 0. After a short count, most programs write the rest in another call.
	Short int
	// Hang blocks the operation until the rule is removed or the power is cut. The operation then
	// runs, or fails with Errno if that is set. Nothing interrupts it, so a killed process stays
	// until then. The kernel also blocks writers of a file whose sync hangs.
	Hang bool
	// BytesPerSecond limits the combined rate of all matching reads and writes.
	BytesPerSecond int64
	// Delay is added to each operation.
	Delay time.Duration
	// Cut cuts the power before the operation, or right after it.
	Cut Cut
}

// Cut is the moment of a power cut.
type Cut uint8

// The moments at which a rule can cut the power.
const (
	NoCut Cut = iota
	CutBefore
	CutAfter
)

// Injection is an active rule. It is safe for concurrent use.
type Injection struct {
	rule    Rule
	matches func(p string) bool
	remove  func()
	gone    chan struct{} // closed by Remove
	once    sync.Once
	hit     chan struct{} // closed at the first hit

	mu    sync.Mutex
	seen  int
	hits  int
	rng   *rand.Rand
	ready time.Time // when the bandwidth is free again
}

// Remove ends the rule. Operations that it blocks continue.
func (i *Injection) Remove() {
	i.once.Do(func() {
		i.remove()
		close(i.gone)
	})
}

// Hits returns how many operations were hit so far.
func (i *Injection) Hits() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.hits
}

// Hit returns a channel that is closed at the first hit.
func (i *Injection) Hit() <-chan struct{} { return i.hit }

func newInjection(r Rule, remove func(*Injection)) (*Injection, error) {
	if r.Op == 0 {
		r.Op = AnyOp
	}
	r.Nth = max(r.Nth, 1)
	if r.Errno == 0 && r.Short == 0 && !r.Hang && r.BytesPerSecond == 0 && r.Delay == 0 && r.Cut == NoCut {
		r.Errno = syscall.EIO
	}
	matches, err := pattern(r.Path)
	if err != nil {
		return nil, err
	}
	i := &Injection{
		rule: r, matches: matches, gone: make(chan struct{}), hit: make(chan struct{}),
		rng: rand.New(rand.NewPCG(r.Seed, 3)),
	}
	i.remove = func() { remove(i) }
	return i, nil
}

// pattern compiles a path pattern.
func pattern(p string) (func(string) bool, error) {
	if p == "" {
		return func(string) bool { return true }, nil
	}
	if strings.Contains(p, "/") && !strings.HasPrefix(p, "/") && !strings.HasPrefix(p, "**") {
		p = "/" + p
	}
	quoted := strings.NewReplacer(`\*\*`, `.*`, `\*`, `[^/]*`, `\?`, `[^/]`).Replace(regexp.QuoteMeta(p))
	re, err := regexp.Compile("^" + quoted + "$")
	if err != nil {
		return nil, fmt.Errorf("pattern %q: %w", p, err)
	}
	if !strings.Contains(p, "/") {
		return func(full string) bool { return re.MatchString(path.Base(full)) }, nil
	}
	return re.MatchString, nil
}

// take counts a matching operation, and reports whether it is hit.
func (i *Injection) take(op Op, off, bytes int64, paths []string) bool {
	matched := i.rule.Op&op != 0 && (i.rule.Len == 0 || (off < i.rule.Off+i.rule.Len && off+bytes > i.rule.Off))
	if matched {
		matched = false
		for _, p := range paths {
			matched = matched || i.matches(p)
		}
	}
	if !matched {
		return false
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.seen++
	r := i.rule
	if i.seen < r.Nth || (r.Times > 0 && i.hits >= r.Times) || (r.Probability > 0 && i.rng.Float64() >= r.Probability) {
		return false
	}
	i.hits++
	if i.hits == 1 {
		close(i.hit)
	}
	return true
}

// wait returns how long an operation of n bytes must wait, for bandwidth and Delay together.
func (i *Injection) wait(n int64) time.Duration {
	if i.rule.BytesPerSecond <= 0 || n <= 0 {
		return i.rule.Delay
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	now := time.Now()
	if i.ready.Before(now) {
		i.ready = now
	}
	i.ready = i.ready.Add(time.Duration(float64(n) / float64(i.rule.BytesPerSecond) * float64(time.Second)))
	return i.ready.Sub(now) + i.rule.Delay
}
