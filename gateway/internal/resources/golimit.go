package resources

// GoLimit returns Go's soft memory limit for a node.memory. The rest is for the program's machine
// code, which Go does not count. A small budget cannot spare all of that.
func GoLimit(memory int64) int64 {
	const code, usual = 60 << 20, 256 << 20
	return min(memory*5/6, max(memory, usual)-code)
}
