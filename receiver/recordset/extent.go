package recordset

// Extent is the range of offsets that is lost with a batch.
type Extent struct {
	First, Last int64
	// Open means that the batch may go on after Last.
	Open bool
}

// ExtentOf returns the extent of the first batch in a set, which may be damaged. All offsets
// before from are accounted for, so First is at least from. Last is below First if the batch ends
// before from. The extent includes no offset of a later batch, unless it is Open.
func ExtentOf(set []byte, from int64) Extent {
	h, intact := nextIntact(set)
	if intact && h.magic < 2 {
		return Extent{First: from, Last: h.Last} // it does not say where it begins
	}
	if intact {
		return Extent{First: max(from, h.First), Last: h.Last}
	}
	var after Header
	if h.Size > 0 && h.Size < len(set) {
		after, intact = nextIntact(set[h.Size:])
	}
	switch {
	case intact && after.magic == 2:
		if h.dense() && from <= h.Last && h.Last < after.First {
			return Extent{First: from, Last: h.Last}
		}
		return Extent{First: from, Last: after.First - 1}
	case intact && h.magic < 2 && from <= h.Last && h.Last < after.Last,
		h.dense() && h.First <= from && from <= h.Last:
		return Extent{First: from, Last: h.Last}
	}
	return Extent{First: from, Last: from, Open: true}
}

// nextIntact reads the first header of a set, and reports whether its batch is whole and
// undamaged.
func nextIntact(set []byte) (Header, bool) {
	h, err := Next(set)
	return h, err == nil && h.Check(set) == nil
}
