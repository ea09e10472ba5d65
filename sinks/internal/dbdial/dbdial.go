// Package dbdial explains why a connection to a database failed. Its messages state the cause
// first, followed by one piece of advice. The package performs no I/O.
package dbdial

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"
)

// Failure is the reason why one server gave no connection.
type Failure struct {
	Address, Cause string
	// Advice is a sentence without its full stop. It is "" if the cause says all that is known.
	Advice string
}

// Network describes an error from below the database's protocol. ok is false for any other error.
func Network(address string, err error) (f Failure, ok bool) {
	var (
		lookup  *net.DNSError
		timeout net.Error
		op      *net.OpError
	)
	const checkAddress = "Check the host and port, and that the server is running"
	switch {
	case errors.As(err, &lookup) && lookup.IsNotFound:
		return Failure{address, "no such host", "Correct the host name"}, true
	case lookup != nil:
		return Failure{address, "DNS lookup failed: " + lookup.Err, "Check the host name and this machine's DNS configuration"}, true
	case errors.Is(err, context.Canceled):
		return Failure{Address: address, Cause: "the connection attempt was canceled"}, true
	case errors.As(err, &timeout) && timeout.Timeout():
		return Failure{address, "connection timed out", "Check the host, the port and any firewall between this machine and the server"}, true
	case errors.Is(err, syscall.ECONNREFUSED):
		return Failure{address, "connection refused", checkAddress}, true
	case errors.As(err, &op) && op.Op == "dial":
		return Failure{address, op.Err.Error(), checkAddress}, true
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET):
		return Closed(address), true
	}
	return Failure{}, false
}

// Closed is the failure of a server that hangs up without a word.
func Closed(address string) Failure {
	return Failure{address, "the server closed the connection", "Check that the database listens on this port, and look for the reason in the server's log"}
}

// Error is a failure to connect to any of a database's servers.
type Error struct {
	// Failures is not empty, and begins with the one that tells most. Only its advice is given.
	Failures []Failure
	// Err is the driver's error. It may be nil.
	Err error
}

func (e *Error) Error() string {
	if advice := e.Failures[0].Advice; advice != "" {
		return e.Summary() + ". " + advice
	}
	return e.Summary()
}

// Summary is the text without the advice.
func (e *Error) Summary() string {
	var causes []string
	for _, f := range e.Failures {
		if cause := f.Address + ": " + strings.TrimSuffix(f.Cause, "."); !slices.Contains(causes, cause) {
			causes = append(causes, cause)
		}
	}
	return "cannot connect to " + strings.Join(causes, "; cannot connect to ")
}

func (e *Error) Unwrap() error { return e.Err }
