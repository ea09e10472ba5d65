package node

import (
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/systemd"
	"forebay/internal/base/systemd/systemdtest"
	"forebay/internal/test/await"
	"forebay/wal"
)

func supervise(t *testing.T, p *place) *systemdtest.Socket {
	t.Helper()
	socket := systemdtest.Listen(t)
	p.machine.manager = systemd.Manager{Socket: socket.Path, Watchdog: 40 * time.Millisecond}
	return socket
}

func TestSystemdHearsOfStartAndStopWithoutKafka(t *testing.T) {
	p := newPlace(t, nil, "clicks")
	socket := supervise(t, p)
	r := p.start()
	socket.Await("READY=1", 1)
	r.mu.Lock()
	address := r.address
	r.mu.Unlock()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/-/healthy", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Close = true
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatalf("ready, and the port does not answer: %v", err)
	}
	answer.Body.Close()
	socket.Await("STATUS=not ready: ", 3)
	socket.Await("WATCHDOG=1", 3)
	r.stop()
	socket.Await("STOPPING=1", 1)
}

func TestSystemdHearsNothingOfAStartThatFails(t *testing.T) {
	p := newPlace(t, nil, "clicks")
	p.start().awaitLead()
	socket := supervise(t, p)
	_ = p.mustFail("in use")
	flush(t, socket)
	if socket.Count("READY=1") > 0 {
		t.Error("a node without its data directory said that it is ready")
	}
}

// slowToOpen keeps a log from opening until goOn is closed.
type slowToOpen struct {
	*files
	goOn chan struct{}
}

func (f slowToOpen) Open(name string, flag int) (wal.File, error) {
	<-f.goOn
	return f.files.Open(name, flag)
}

func TestSystemdIsFedWhileALongLogOpens(t *testing.T) {
	p := newPlace(t, nil, "clicks")
	slow := slowToOpen{&files{}, make(chan struct{})}
	p.wal, p.machine.files = `stallTimeout = "1h"`, slow
	socket := supervise(t, p)
	p.start()
	defer close(slow.goOn)
	socket.Await("READY=1", 1)
	socket.Await("STATUS=not ready: the log is being opened", 3*feedsPerWatchdog)
	socket.Await("WATCHDOG=1", 3*feedsPerWatchdog)
}

func TestANodeThatHangsStopsFeedingTheWatchdog(t *testing.T) {
	p := newPlace(t, nil, "clicks")
	socket := supervise(t, p)
	r := p.start()
	r.awaitLead()
	socket.Await("WATCHDOG=1", 1)
	func() {
		defer holdLock(r.localLanes()[0])()
		await.That(t, "the feeder to wait for the lane", pulseIsStuck)
		flush(t, socket)
		fed := socket.Count("WATCHDOG=1")
		// Another node with the same watchdog is the clock.
		clock := newPlace(t, nil, "clicks")
		ticks := supervise(t, clock)
		clock.start()
		ticks.Await("WATCHDOG=1", 5*feedsPerWatchdog)
		// The wait above may have been for a lock that was free again soon.
		if got := socket.Count("WATCHDOG=1") - fed; got > 1 {
			t.Errorf("fed %d times while the lane hung", got)
		}
	}()
	socket.Await("WATCHDOG=1", socket.Count("WATCHDOG=1")+3)
}

// flush returns when the socket has read all that was sent to it before.
func flush(t *testing.T, socket *systemdtest.Socket) {
	t.Helper()
	if err := (systemd.Manager{Socket: socket.Path}).Alive("flushed"); err != nil {
		t.Fatal(err)
	}
	socket.Await("STATUS=flushed", 1)
}

func pulseIsStuck() bool {
	stacks := make([]byte, 16<<20)
	for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		if strings.Contains(stack, "[sync.Mutex.Lock") && strings.Contains(stack, "(*Node).pulse") {
			return true
		}
	}
	return false
}
