// Package advice separates the description of an error from the advice at the end of its message.
//
// An error about a damaged lane ends by telling the operator of a stopped node which command to
// run. That advice is wrong while the node is repairing the lane automatically, and in commands
// that give their own advice, so those callers use [Summary] to get the message without it.
//
// Code that may return such an error should wrap it with [While] instead of fmt.Errorf. While keeps
// the context in a separate field, which lets Summary prepend the context to the shortened message.
package advice

import "fmt"

// Error is an error whose text ends with advice.
type Error interface {
	error
	// Summary is the text without the advice.
	Summary() string
}

// Wrapper is an error whose text begins with its context, a colon and the error that it wraps.
type Wrapper interface {
	error
	// Context is the text before the colon, such as "opening lane 2".
	Context() string
	Unwrap() error
}

// While wraps err with what was being done. The text is that of fmt.Errorf(format+": %w", …).
func While(err error, format string, args ...any) error {
	return &wrapped{fmt.Sprintf(format, args...), err}
}

type wrapped struct {
	context string
	err     error
}

func (w *wrapped) Error() string   { return fmt.Sprintf("%s: %v", w.context, w.err) }
func (w *wrapped) Context() string { return w.context }
func (w *wrapped) Unwrap() error   { return w.err }

// Summary returns the summary of the first Error in err, after the context of each Wrapper around
// it. Other wrappers add nothing. If err holds no Error, Summary returns its whole text.
func Summary(err error) string {
	if text, found := summary(err); found {
		return text
	}
	return err.Error()
}

func summary(err error) (text string, found bool) {
	switch e := err.(type) { //nolint:errorlint // this walks the tree one error at a time
	case Error:
		return e.Summary(), true
	case Wrapper:
		text, found = summary(e.Unwrap())
		return e.Context() + ": " + text, found
	case interface{ Unwrap() error }:
		return summary(e.Unwrap())
	case interface{ Unwrap() []error }:
		earlier := ""
		for _, joined := range e.Unwrap() {
			if text, found = summary(joined); found {
				return earlier + text, true
			}
			earlier += joined.Error() + "\n"
		}
	}
	return "", false
}

// New returns an Error whose text is the fact, a colon and the advice.
func New(fact, advice string) error { return &advised{fact, advice} }

type advised struct{ fact, advice string }

func (a *advised) Error() string   { return a.fact + ": " + a.advice }
func (a *advised) Summary() string { return a.fact }
