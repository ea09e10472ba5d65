package system

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestMemoryIsInBytes(t *testing.T) {
	size, err := Memory()
	if err != nil || size < 64<<20 || size > 1<<50 {
		t.Errorf("the machine has %d bytes: %v", size, err)
	}
}

func TestAllocateGivesTheSizeOrSaysThatItCannot(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	must(t, err)
	defer f.Close()
	want := int64(1 << 20)
	if err := Allocate(f, want); errors.Is(err, syscall.EOPNOTSUPP) {
		want = 0
	} else {
		must(t, err)
	}
	must(t, SyncData(f))
	info, err := f.Stat()
	must(t, err)
	if info.Size() != want {
		t.Errorf("the file has %d bytes, want %d", info.Size(), want)
	}
}

func TestUnreadCountsWhatWaits(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	out, err := net.Dial("tcp", listener.Addr().String())
	must(t, err)
	defer func() { _ = out.Close() }()
	in, err := listener.Accept()
	must(t, err)
	defer func() { _ = in.Close() }()
	raw, err := in.(syscall.Conn).SyscallConn()
	must(t, err)
	must(t, DropAfter(raw, time.Minute))
	_, err = out.Write([]byte("hello"))
	must(t, err)
	_, err = in.Read(make([]byte, 1))
	must(t, err)
	if n, err := Unread(raw); n != 4 || err != nil {
		t.Errorf("%d bytes wait, want 4: %v", n, err)
	}
}
