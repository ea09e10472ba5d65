package faultfs

import (
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// effect is what the rules do to an operation.
type effect struct {
	errno syscall.Errno
	short int // how many bytes of a write are done; -1 means all
	cut   Cut
}

// applyRules applies the rules, including their delays. The caller must not hold mu.
func (f *FS) applyRules(op Op, off, bytes int64, paths []string) effect {
	f.rulesMu.Lock()
	rules := f.rules
	f.rulesMu.Unlock()
	v := effect{short: -1}
	for _, i := range rules {
		if !i.take(op, off, bytes, paths) {
			continue
		}
		r := i.rule
		if r.Errno != 0 {
			v.errno = r.Errno
		}
		if r.Short > 0 {
			v.short = r.Short
		}
		v.cut = max(v.cut, r.Cut)
		if r.Hang {
			select {
			case <-i.gone:
			case <-f.WasCut():
			}
		}
		if d := i.wait(bytes); d > 0 {
			slow := time.NewTimer(d)
			select {
			case <-slow.C:
			case <-i.gone:
			case <-f.WasCut():
			}
			slow.Stop()
		}
	}
	return v
}

// do performs one operation. off and bytes are the range of a read or write. at returns the paths
// that rules match. act performs the operation and returns its event. Both run under mu.
func (f *FS) do(op Op, off, bytes int64, at func() ([]string, error), act func(v effect) (Event, error)) fuse.Status {
	f.mu.Lock()
	if f.isCut {
		f.mu.Unlock()
		return fuse.EIO
	}
	paths, err := at()
	f.mu.Unlock()
	if err != nil {
		return fuse.ToStatus(err)
	}
	v := f.applyRules(op, off, bytes, paths)
	f.mu.Lock()
	defer f.mu.Unlock()
	if v.cut == CutBefore {
		f.cutLocked()
	}
	if f.isCut {
		return fuse.EIO
	}
	if v.errno != 0 && v.short < 0 {
		return fuse.Status(v.errno)
	}
	e, err := act(v)
	if err != nil {
		return fuse.ToStatus(err)
	}
	if e.Op != 0 {
		f.note(e)
	}
	if v.cut == CutAfter {
		f.cutLocked()
		return fuse.EIO
	}
	return fuse.Status(v.errno)
}
