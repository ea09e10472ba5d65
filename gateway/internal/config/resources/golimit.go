package resources

// GoLimit returns Go's soft memory limit for a node.memory. The rest is for the program's machine
// code, which Go does not count. A small budget cannot spare all of that.
func GoLimit(memory int64) int64 {
	const code, usual = 60 << 20, 256 << 20
	return min(memory*5/6, max(memory, usual)-code)
}

// RecentEntries returns how many bytes of the logs' ends stay in memory, for all lanes together.
// Followers need that much. Sinks do nearly as well with the page cache.
func RecentEntries(memory int64, clustered bool) int64 {
	if clustered {
		return memory / 8
	}
	return memory / 64
}

// ReadCache returns how many bytes of decompressed blocks the sinks share, in all lanes together.
func ReadCache(memory int64) int64 { return memory / 16 }
