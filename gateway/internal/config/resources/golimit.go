package resources

// GoLimit returns Go's soft memory limit for a node.memory. Each sink has state that no buffer budget
// covers, so many sinks raise the limit, as far as the memory that is available to the process allows.
func GoLimit(memory int64, sinks int, available int64) int64 {
	const includedSinks, perSink = 32, 512 << 10
	withSinks := memory + int64(max(sinks-includedSinks, 0))*perSink
	return withoutCode(max(memory, min(withSinks, available)))
}

// withoutCode leaves room for the program's machine code, which Go does not count. A small budget
// cannot spare all of that.
func withoutCode(memory int64) int64 {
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
