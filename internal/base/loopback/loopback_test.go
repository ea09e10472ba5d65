package loopback

import (
	"fmt"
	"net"
	"testing"
)

func TestFree(t *testing.T) {
	address, err := Free()
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if port := l.Addr().(*net.TCPAddr).Port; port >= 32768 {
		t.Errorf("port %d is one that Linux gives to anybody", port)
	}
}

// Free never returns a taken address. Two nodes with one address would be a configuration error.
func TestFreeIsNoneOfThoseTaken(t *testing.T) {
	var taken []string
	for port := range ports {
		taken = append(taken, fmt.Sprintf("127.0.0.1:%d", lowest+port))
	}
	if address, err := Free(taken...); err == nil {
		t.Errorf("%s was taken", address)
	}
}
