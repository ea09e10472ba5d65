package e2e_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"
)

// network connects hosts that each have a network namespace. A test can cut a route, delay it, or
// make it lose packets. This process forwards real packets, so the kernel's TCP sees each loss.
//
// It needs root and /dev/net/tun. Kafka and the nodes' HTTP listen on loopbacks and bypass it: see
// outward and inward.
type network struct {
	t     *testing.T
	hosts []*host

	mu    sync.Mutex
	links map[route]link
}

// route is the direction from one host to another, by number.
type route struct{ from, to int }

// link holds the faults of a route. The zero value has none.
type link struct {
	cut   bool
	loss  float64 // the share of packets that are dropped
	delay time.Duration
}

// host is one namespace with its device.
type host struct {
	space  *os.File // the network namespace
	tun    *os.File
	routes []chan packet // by destination; nil for the host itself
}

type packet struct {
	due  time.Time
	data []byte
}

const (
	// queued bounds the packets on a route. Further packets are dropped, as by a router.
	queued = 4096
	mtu    = 9000
)

// address returns a host's IP address.
func (n *network) address(host int) string { return fmt.Sprintf("10.0.0.%d", host+1) }

func newNetwork(t *testing.T, hosts int) *network {
	t.Helper()
	if os.Getuid() != 0 {
		skipOrFail(t, "a network of its own takes root")
	}
	n := &network{t: t, links: map[route]link{}}
	var carriers sync.WaitGroup
	for i := range hosts {
		h, err := newHost(n.address(i))
		if err != nil {
			skipOrFail(t, "a network of its own takes namespaces and /dev/net/tun: %v", err)
		}
		n.hosts = append(n.hosts, h)
	}
	for i, h := range n.hosts {
		h.routes = make([]chan packet, hosts)
		for j := range h.routes {
			if i != j {
				h.routes[j] = make(chan packet, queued)
				carriers.Go(func() { arrive(h.routes[j], n.hosts[j].tun) })
			}
		}
		carriers.Go(func() { n.depart(i) })
	}
	t.Cleanup(func() {
		for _, h := range n.hosts {
			h.tun.Close()
			h.space.Close()
		}
		carriers.Wait()
	})
	return n
}

// depart routes the packets that host i sends, until the host is gone.
func (n *network) depart(i int) {
	h := n.hosts[i]
	defer func() {
		for _, route := range h.routes {
			if route != nil {
				close(route)
			}
		}
	}()
	buffer := make([]byte, 1<<16)
	for {
		size, err := h.tun.Read(buffer)
		if err != nil {
			return
		}
		const destination = 16 // the offset in an IPv4 header
		if size < destination+4 || buffer[0]>>4 != 4 {
			continue
		}
		to := int(buffer[destination+3]) - 1
		if to < 0 || to >= len(n.hosts) || to == i {
			continue
		}
		n.mu.Lock()
		l := n.links[route{i, to}]
		n.mu.Unlock()
		if l.cut || (l.loss > 0 && rand.Float64() < l.loss) {
			continue
		}
		select {
		case h.routes[to] <- packet{time.Now().Add(l.delay), append([]byte(nil), buffer[:size]...)}:
		default:
		}
	}
}

// arrive hands packets to a host when they are due.
func arrive(packets <-chan packet, to io.Writer) {
	for p := range packets {
		if wait := time.Until(p.due); wait > 0 {
			time.Sleep(wait) // the simulated delay
		}
		_, _ = to.Write(p.data) // fails only if the host is gone
	}
}

// set gives the routes these faults.
func (n *network) set(l link, routes ...route) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, w := range routes {
		n.links[w] = l
	}
}

// heal removes all faults.
func (n *network) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.links)
}

// between returns the routes in both directions between a host and all others.
func (n *network) between(host int) []route {
	return append(n.from(host), n.into(host)...)
}

func (n *network) from(host int) (out []route) {
	for other := range n.hosts {
		if other != host {
			out = append(out, route{host, other})
		}
	}
	return out
}

func (n *network) into(host int) (out []route) {
	for _, w := range n.from(host) {
		out = append(out, route{w.to, w.from})
	}
	return out
}

// inside runs f on a thread of the host's namespace.
func (h *host) inside(f func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		err := h.enter()
		if err == nil {
			err = f()
		}
		result <- err
	}()
	return <-result
}

func (h *host) dial(ctx context.Context, address string) (conn net.Conn, err error) {
	err = h.inside(func() error {
		var d net.Dialer
		conn, err = d.DialContext(ctx, "tcp", address)
		return err
	})
	return conn, err
}

// outward makes an address of the machine, such as Kafka's, reachable on the host's loopback.
func (n *network) outward(host int, listen, to string) {
	n.t.Helper()
	var l net.Listener
	if err := n.hosts[host].inside(func() (err error) { l, err = net.Listen("tcp", listen); return err }); err != nil {
		n.t.Fatal(err)
	}
	n.relay(l, func() (io.ReadWriteCloser, error) { return net.Dial("tcp", to) })
}

// inward makes an address on the host's loopback, such as a node's HTTP, reachable on the
// machine's.
func (n *network) inward(host int, listen, to string) {
	n.t.Helper()
	l, err := net.Listen("tcp", listen)
	if err != nil {
		n.t.Fatal(err)
	}
	n.relay(l, func() (io.ReadWriteCloser, error) { return n.hosts[host].dial(context.Background(), to) })
}

// relay joins each accepted connection with a new one from dial, until the test ends.
func (n *network) relay(l net.Listener, dial func() (io.ReadWriteCloser, error)) {
	n.t.Cleanup(func() { l.Close() })
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			go join(in, dial)
		}
	}()
}

// join copies bytes between in and a new connection from dial, until either ends.
func join(in io.ReadWriteCloser, dial func() (io.ReadWriteCloser, error)) {
	defer in.Close()
	out, err := dial()
	if err != nil {
		if tcp, ok := in.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0) // pass the refusal on as a reset
		}
		return
	}
	defer out.Close()
	done := make(chan struct{}, 2)
	carry := func(to io.Writer, from io.Reader) {
		_, _ = io.Copy(to, from)
		done <- struct{}{}
	}
	go carry(out, in)
	go carry(in, out)
	<-done
}

// The network delays, drops and cuts as the scenarios assume.
func TestNetwork(t *testing.T) {
	n := newNetwork(t, 3)
	var l net.Listener
	if err := n.hosts[1].inside(func() (err error) {
		l, err = net.Listen("tcp",
			n.address(1)+":80")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(conn, conn) }()
		}
	}()
	conn, err := n.hosts[0].dial(t.Context(), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	round := func(within time.Duration) (time.Duration, error) {
		var number [8]byte
		binary.LittleEndian.PutUint64(number[:], rand.Uint64())
		want := number
		at := time.Now()
		_ = conn.SetDeadline(at.Add(within))
		if _, err := conn.Write(number[:]); err != nil {
			return 0, err
		}
		_, err := io.ReadFull(conn, number[:])
		if err == nil && number != want {
			t.Errorf("sent %x, got %x", want, number)
		}
		return time.Since(at), err
	}
	if _, err := round(30 * time.Second); err != nil {
		t.Fatal(err)
	}
	n.set(link{delay: 50 * time.Millisecond}, n.between(0)...)
	if took, err := round(30 * time.Second); err != nil || took < 100*time.Millisecond {
		t.Errorf("with 50 ms each way an answer took %s, %v", took, err)
	}
	n.heal()
	n.set(link{loss: 0.3}, n.between(0)...)
	for range 5 {
		if _, err := round(time.Minute); err != nil {
			t.Errorf("TCP does not get through 30 %% loss: %v", err)
		}
	}
	n.heal()
	n.set(link{cut: true}, route{1, 0})
	if _, err := round(300 * time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("an answer came by a way that is cut: %v", err)
	}
}
