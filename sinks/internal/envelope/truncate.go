package envelope

// TruncateError is the reason why a mapping refuses a truncate event, which no row can represent. A
// sink that can empty a table recognizes this error, and applies the event itself.
type TruncateError struct {
	// Source is a copy of [Event.Source].
	Source []byte
	// WhenFailed is true if the mapping's condition could not be evaluated for the event.
	WhenFailed bool
}

func (*TruncateError) Error() string {
	return `cannot apply a truncate event, which requires a postgres, mysql or sqlite sink with truncates = "apply": ` +
		`delete the source table's older rows manually if they are unwanted, and skip such events with when = 'op != "t"'`
}
