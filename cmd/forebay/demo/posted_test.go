package demo

import (
	"net"
	"testing"

	"forebay/internal/base/loopback"
)

func TestTwoDemosNeverShareAnAddress(t *testing.T) {
	address, err := loopback.Free()
	if err != nil {
		t.Fatal(err)
	}
	release, ok := claim(address)
	if !ok {
		t.Skip("another program has taken the address meanwhile")
	}
	defer release()
	if _, ok := claim(address); ok {
		t.Error("a second demo gets the address while the first one's gateway is not up")
	}
}

func TestADemoLeavesAnAddressThatIsTaken(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	if _, ok := claim(l.Addr().String()); ok {
		t.Error("the demo takes the address of another program")
	}
}
