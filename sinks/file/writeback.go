package file

import "os"

const (
	// writeBackBytes is how many bytes may accumulate in the page cache before write-back starts.
	writeBackBytes = 2 << 20
	// cachedBytes is how many bytes at the end of a file stay in the page cache. A smaller file
	// therefore stays cached entirely.
	cachedBytes = 8 << 20
	pageBytes   = 4 << 10
)

// writeBackFile is a file whose bytes go to the disk while more are being written. Otherwise the
// kernel would write the whole batch at the sync, and every sync of the log would wait behind it.
//
// Bytes that are on the disk leave the page cache. Gigabytes that are written once would push out
// the pages of other programs. Recently freed pages are also faster to write than new ones.
type writeBackFile struct {
	*os.File
	written, started, dropped int64
}

func (f *writeBackFile) Write(b []byte) (int, error) {
	n, err := f.File.Write(b)
	f.written += int64(n)
	if whole := f.written &^ (pageBytes - 1); whole-f.started >= writeBackBytes {
		startWriteBack(f.File, f.started, whole-f.started)
		f.started = whole
		if old := whole - cachedBytes; err == nil && old-f.dropped >= writeBackBytes {
			err = dropFromCache(f.File, f.dropped, old-f.dropped)
			f.dropped = old
		}
	}
	return n, err
}
