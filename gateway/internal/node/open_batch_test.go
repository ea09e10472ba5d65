package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"forebay/internal/test/await"
)

// The file of an open batch keeps a temporary name until the cut. The next start delivers what a
// stop left unfinished.
func TestAFileIsWrittenWhileItsBatchIsOpen(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := newPlace(t, b, "clicks")
	// Cuts fall on the multiples of the interval since 1970. The next must be an hour away.
	p.interval = 24 * time.Hour
	for time.Duration(time.Now().UnixNano())%p.interval > p.interval-time.Hour {
		p.interval -= time.Minute
	}
	r := p.up()
	all := numbers(0, 20_000)
	b.produce("clicks", 0, all...)
	temporary := func() (size int64) {
		names, _ := filepath.Glob(filepath.Join(p.path("files"), ".tmp-0-0*"))
		for _, name := range names {
			if info, err := os.Stat(name); err == nil {
				size += info.Size()
			}
		}
		return size
	}
	await.That(t, "the open batch to be written", func() bool { return temporary() > 1<<20 })
	if values := p.values("files"); len(values) > 0 {
		t.Errorf("%d records are there before the cut", len(values))
	}
	r.stop()
	if size := temporary(); size > 0 {
		t.Errorf("%d bytes of a batch that was not cut outlast the stop", size)
	}
	p.interval = 100 * time.Millisecond
	r = p.up()
	await.That(t, "all records", func() bool { return len(p.values("files")) >= len(all) })
	r.stop()
	p.wantValues("files", all)
}
