package api

import "forebay/internal/notice"

// Dismissal is the request body of sinks/NAME/dismiss.
type Dismissal struct {
	// Codes selects the saved warnings to remove. An empty list selects all of them.
	Codes []notice.Code `json:"codes,omitempty"`
}

// Dismissed is the response of sinks/NAME/dismiss.
type Dismissed struct {
	Sink string `json:"sink"`
	// Codes lists the codes of the warnings that were removed.
	Codes []notice.Code `json:"codes"`
}
