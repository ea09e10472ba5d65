//go:build !purego

package lines

import "golang.org/x/sys/cpu"

// shuffles has an operand of PSHUFB for each set of escapes among eight bytes. Index 8 selects a
// backslash. It never changes.
var shuffles = func() (table [256][16]byte) {
	for escapes := range table {
		order := table[escapes][:0]
		for i := range byte(8) {
			if escapes>>i&1 == 1 {
				order = append(order, 8)
			}
			order = append(order, i)
		}
	}
	return table
}()

// escapeVectors is appendPrintable for sixteen bytes at a step. It may overwrite all of dst.
func escapeVectors(dst, src []byte) (written, read int) {
	if len(src) < 16 || !cpu.X86.HasSSSE3 || !cpu.X86.HasPOPCNT {
		return 0, 0
	}
	const most = 1 << 20 // the scheduler cannot interrupt assembly
	return escapeSSSE3(dst, src[:min(len(src), most)], &shuffles)
}

//go:noescape
func escapeSSSE3(dst, src []byte, table *[256][16]byte) (written, read int)
