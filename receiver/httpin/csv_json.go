package httpin

const (
	jsonNull  = "null"
	hexDigits = "0123456789abcdef"
)

// appendJSON appends the cell as a JSON string. The text must be valid UTF-8.
func (c cell) appendJSON(dst []byte) []byte {
	dst = append(dst, '"')
	for i := 0; i < len(c.text); i++ {
		b := c.text[i]
		switch letter := escapeLetter(b); {
		case letter != 0:
			dst = append(dst, '\\', letter)
		case b < ' ':
			dst = append(dst, '\\', 'u', '0', '0', hexDigits[b>>4], hexDigits[b&0xf])
		default:
			dst = append(dst, b)
		}
		if b == '"' && c.quoted {
			i++
		}
	}
	return append(dst, '"')
}

// jsonSize returns the number of bytes that appendJSON adds.
func (c cell) jsonSize() int64 {
	size := int64(len(`""`) + len(c.text))
	for _, b := range c.text {
		switch {
		case b == '"' && c.quoted: // "" is as long as \"
		case escapeLetter(b) != 0:
			size++
		case b < ' ':
			size += int64(len(`\u0000`)) - 1
		}
	}
	return size
}

// escapeLetter returns what follows the backslash in the short escape of a byte, or 0.
func escapeLetter(b byte) byte {
	switch b {
	case '"', '\\':
		return b
	case '\n':
		return 'n'
	case '\r':
		return 'r'
	case '\t':
		return 't'
	}
	return 0
}
