package wal

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"forebay/internal/storage/logfile"
)

// counted counts the files that are read ahead.
type counted struct {
	logfile.OS
	read atomic.Int32
}

func (c *counted) Prefetch(string) { c.read.Add(1) }

func TestReadingAheadKeepsItsDistance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := &counted{}
		names := make([]string, 3*prefetchDistance)
		for i := range names {
			names[i] = fmt.Sprint(i)
		}
		p := startPrefetch(files, names)
		for passed := range prefetchDistance {
			synctest.Wait()
			if got, want := int(files.read.Load()), prefetchDistance+passed; got != want {
				t.Fatalf("%d files were read when %d were passed, want %d", got, passed, want)
			}
			p.passed()
		}
		p.stop() // long before the last file
	})
}

// TestPassingFilesThatAreNotRead: a scan that overtakes the prefetch does not wait for it.
func TestPassingFilesThatAreNotRead(t *testing.T) {
	// A layer that cannot read ahead.
	p := startPrefetch(struct{ Files }{logfile.OS{}}, []string{"a"})
	p.passed()
	p.stop()
}
