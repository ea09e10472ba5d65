package typed

import (
	"bytes"
	"strconv"
)

// SameFloat returns the float that is nearest to a decimal number. same is true if the shortest
// digits of that float are the number's.
func SameFloat(number []byte) (f float64, same bool) {
	f, err := strconv.ParseFloat(string(number), 64)
	var shortest, ours, theirs [32]byte
	return f, err == nil && bytes.Equal(significant(ours[:0], number),
		significant(theirs[:0], strconv.AppendFloat(shortest[:0], f, 'e', -1, 64)))
}

// significant appends the digits of a number, without the zeros at both ends.
func significant(dst, number []byte) []byte {
	for _, c := range number {
		if c|0x20 == 'e' {
			break
		}
		if c > '0' || c == '0' && len(dst) > 0 {
			dst = append(dst, c)
		}
	}
	return bytes.TrimRight(dst, "0")
}
