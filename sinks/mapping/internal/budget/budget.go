// Package budget limits the work and the memory that a mapping spends on one record. It counts
// units and never measures time, so every delivery attempt refuses the same records. An [Account]
// is not safe for concurrent use.
package budget

import (
	"errors"
	"fmt"
)

// The limits for one record. Package mapping documents them for users.
const (
	MaxElements = 1_000_000
	MaxGrowth   = 64 << 20
	MaxWork     = 20_000_000
)

// ReadUnit is the number of bytes of text that can be read for one unit of work. Matching a pattern
// is slower, and costs one unit for each byte.
const ReadUnit = 64

// ErrExceeded is wrapped by every [LimitError].
var ErrExceeded = errors.New("the mapping exceeded a resource limit")

// LimitError names the limit that a record has exceeded.
type LimitError struct {
	Limit int
	// Of says what the limit counts, in the plural.
	Of string
}

func (e LimitError) Error() string {
	return fmt.Sprintf("%v: more than %d %s for one record", ErrExceeded, e.Limit, e.Of)
}

func (LimitError) Unwrap() error { return ErrExceeded }

// The errors for the limits of this package.
var (
	ErrElements = LimitError{MaxElements, "elements"}
	ErrWork     = LimitError{MaxWork, "loop steps"}
	ErrGrowth   = LimitError{MaxGrowth >> 20, "MiB of text and decoded values"}
)

// Account records what a mapping has spent on one record. The zero value has spent nothing.
type Account struct {
	Work  int
	Bytes int
}

// PayWork charges units of work, and fails once the total exceeds MaxWork.
func (a *Account) PayWork(units int) error {
	a.Work += units
	if a.Work > MaxWork {
		return ErrWork
	}
	return nil
}

// PayBytes charges n bytes, and fails if the total would exceed MaxGrowth. Call it before the bytes
// are allocated.
func (a *Account) PayBytes(n int) error {
	if n > MaxGrowth || a.Bytes+n > MaxGrowth {
		return ErrGrowth
	}
	a.Bytes += n
	return nil
}
