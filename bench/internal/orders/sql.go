package orders

// AppendSQL appends the record of a number as a row of a VALUES list, for PostgreSQL and MySQL. Its
// times are in UTC, and have no zone.
func (fields Fields) AppendSQL(dst []byte, number int) []byte {
	r, before := randomOf(number), byte('(')
	for _, f := range fields {
		dst, before = append(dst, before), ','
		switch v := spelled(f.value(r, number)); {
		case f.Type == "timestamp":
			dst = v.time().AppendFormat(dst, "'2006-01-02 15:04:05.000'")
		case f.Type == "string" && v != "null":
			dst = append(append(append(dst, '\''), v.text()...), '\'') // no text contains a quote
		default:
			dst = append(dst, v...)
		}
	}
	return append(dst, ')')
}
