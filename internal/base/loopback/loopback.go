// Package loopback finds unused loopback addresses for the nodes of the demo and for tests.
package loopback

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
)

const lowest, ports = 10_000, 20_000

// Free returns an address "127.0.0.1:port" on which nobody listens at the moment. The port lies
// below the ephemeral range, so the system does not give it away before the caller listens. A
// caller that needs several addresses passes the earlier ones as taken.
func Free(taken ...string) (string, error) {
	err := errors.New("every candidate port is already in use")
	for range 100 {
		address := fmt.Sprintf("127.0.0.1:%d", lowest+rand.IntN(ports))
		if slices.Contains(taken, address) {
			continue
		}
		var l net.Listener
		if l, err = net.Listen("tcp", address); err == nil {
			return address, l.Close()
		}
	}
	return "", fmt.Errorf("cannot find a free port: %w", err)
}
