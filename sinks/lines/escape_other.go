//go:build !amd64 || purego

package lines

// escapeVectors leaves all bytes to appendPrintable.
func escapeVectors(_, _ []byte) (written, read int) { return 0, 0 }
