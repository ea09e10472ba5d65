package logfile

import (
	"os"

	"forebay/internal/base/system"
)

// Prefetch loads a file into the page cache. It is only advice.
func (OS) Prefetch(name string) {
	f, err := os.Open(name)
	if err != nil {
		return // the real read reports the error
	}
	defer f.Close()
	if n, known := ReadCached(osFile{f}, make([]byte, 1), 0); known && n > 0 {
		return // the rest is probably cached, too
	}
	buf := make([]byte, ScanWindow)
	for n := 1; n > 0; {
		n, _ = f.Read(buf)
	}
}

// ReadCached reads as many leading bytes of b as the page cache has. It never waits for the disk.
// known is false if the system cannot tell what is cached.
func ReadCached(f File, b []byte, off int64) (n int, known bool) {
	of, ok := f.(interface{ Fd() uintptr })
	if !ok {
		return 0, false
	}
	return system.ReadCached(of.Fd(), b, off)
}

// Evict drops the named file from the page cache. It is only advice.
func (OS) Evict(name string) {
	f, err := os.Open(name)
	if err != nil {
		return
	}
	Evict(osFile{f})
	_ = f.Close()
}

// Evict drops an open file from the page cache, so that the next read goes to the disk.
func Evict(f File) {
	if of, ok := f.(osFile); ok {
		system.Forget(of.File)
	}
}
