package wal

import (
	"sync"
	"time"
)

const (
	// prefetchReaders read at once. A disk delivers more to two readers than to one.
	prefetchReaders = 2
	// prefetchDistance is how many files they may be ahead of the scan.
	prefetchDistance = 16
)

// prefetchFiles is a file layer that can load a file into the page cache. That is only advice.
type prefetchFiles interface{ Prefetch(name string) }

// prefetcher loads files into the page cache, a little ahead of a scan that reads them in order.
// Only one goroutine may call its methods.
type prefetcher struct {
	window  chan struct{} // one token for each file that is loaded and not yet passed
	stopped chan struct{}
	readers sync.WaitGroup
}

// startPrefetch begins to load the files, if the file layer can do that.
func startPrefetch(files Files, names []string) *prefetcher {
	p := &prefetcher{window: make(chan struct{}, prefetchDistance), stopped: make(chan struct{})}
	layer, ok := files.(prefetchFiles)
	if !ok {
		return p
	}
	queue := make(chan string, len(names))
	for _, name := range names {
		queue <- name
	}
	close(queue)
	for range prefetchReaders {
		p.readers.Go(func() {
			for name := range queue {
				select {
				case p.window <- struct{}{}:
				case <-p.stopped:
				}
				select {
				case <-p.stopped: // select may have chosen the window although both were ready
					return
				default:
					layer.Prefetch(name)
				}
			}
		})
	}
	return p
}

// passed says that the scan has finished one more file.
func (p *prefetcher) passed() {
	select {
	case <-p.window:
	default: // the readers are behind
	}
}

// stop ends the prefetch after the current files. It waits at most a second, because a reader may
// hang on a bad sector and Open must still report the damage.
func (p *prefetcher) stop() {
	close(p.stopped)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.readers.Wait()
	}()
	select {
	case <-ended:
	case <-time.After(time.Second):
	}
}
