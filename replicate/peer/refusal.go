package peer

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"forebay/internal/record"
)

// Code is why one node refuses another. The numbers are on the wire.
type Code uint8

// The reasons for a refusal.
const (
	CodeTLS         Code = 1  // no trusted certificate, or TLS on one side only
	CodeVersion     Code = 2  // no protocol version in common
	CodeGateway     Code = 3  // another gateway
	CodeSelf        Code = 4  // the refusing node's own id
	CodeUnknown     Code = 5  // an id that belongs to no peer
	CodeName        Code = 6  // a certificate that does not name the node
	CodeMisdirected Code = 7  // a node other than the one that was dialled
	CodeLanes       Code = 8  // another number of lanes
	CodeLane        Code = 9  // a lane that is not open there
	CodeClosing     Code = 10 // the node is stopping
	CodeFormer      Code = 11 // a node or data directory that was removed or replaced
)

// String returns the name used in metrics and status. An unknown code is "other".
func (c Code) String() string {
	names := [...]string{
		"", "tls", "version", "gateway", "self", "unknown", "name", "misdirected", "lanes",
		"lane", "closing", "former",
	}
	if c == 0 || int(c) >= len(names) {
		return "other"
	}
	return names[c]
}

// transient reports whether the reason goes away by itself. Such a refusal is not logged.
func (c Code) transient() bool { return c == CodeLane || c == CodeClosing }

// Refusal is the error of a handshake that either side refused.
type Refusal struct {
	Code Code
	// Words say what is wrong and what to do, from the view of the refusing node.
	Words string
	// By is the refusing node, or "" if unknown.
	By string
}

// Error implements error.
func (r *Refusal) Error() string {
	by := r.By
	if by == "" {
		by = "the other node"
	}
	return fmt.Sprintf("%s rejected the connection (%s): %s", by, r.Code, r.Words)
}

// unknownAddress is the placeholder for a node's address in a suggested command. It is part of the
// protocol. The refusing node does not know the address, so the refused node fills it in.
const unknownAddress = "ADDRESS"

// Arguments formats a node and its address for a command that adds the node to the cluster. The
// result must end the command, and the command must be in backquotes. An empty address becomes a
// placeholder, which the node fills in when it receives the refusal.
func Arguments(node, address string) string { return node + " " + cmp.Or(address, unknownAddress) }

// withAddress fills this node's address into a refusal that it has received. Words without the
// placeholder, such as those of release 0.2, stay as they are.
func (r *Refusal) withAddress(node, address string) *Refusal {
	if address != "" {
		r.Words = strings.ReplaceAll(r.Words, " "+Arguments(node, "")+"`", " "+Arguments(node, address)+"`")
	}
	return r
}

var (
	// ErrClosed means that the hub or the transport is closed.
	ErrClosed = errors.New("the peer hub is closed")
	// ErrUnknownNode means that a node is not in the address book.
	ErrUnknownNode = errors.New("the node's address is unknown")
)

// Error says which node could not be reached, at which address, and why.
type Error struct {
	Node, Address string
	// Doing is the step that failed, such as "connecting".
	Doing string
	Err   error
}

// Error implements error.
func (e *Error) Error() string {
	at := ""
	if e.Address != "" {
		at = " (" + e.Address + ")"
	}
	return fmt.Sprintf("node %s%s: %s: %v", e.Node, at, e.Doing, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// maxTextBytes bounds a text that another node can put into this node's log.
const maxTextBytes = 512

func shorten(s string) string { return record.Clip(s, maxTextBytes) }

// printable makes bytes from another node safe for a log line.
func printable(b []byte) string { return printableText(shorten(string(b))) }

// printableText replaces unprintable characters and invalid UTF-8 with '?'.
func printableText(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, strings.ToValidUTF8(s, "?"))
}
