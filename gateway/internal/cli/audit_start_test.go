package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"
)

func TestAnAuditWaitsForAClusterThatIsForming(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	f.produce(0, "one")
	f.start(0)
	f.says(0, "waiting to form a cluster")

	messages, err := os.Create(f.path("audit.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer messages.Close()
	var out bytes.Buffer
	ended := make(chan int, 1)
	go func() {
		ended <- (&program{out: &out, err: messages}).run(bounded(t), []string{"audit", "-c", f.config(0)})
	}()
	var said []byte
	f.await("the audit to print a message", func() bool {
		said, _ = os.ReadFile(messages.Name())
		return len(said) > 0
	})
	if !strings.Contains(string(said), "for the node to start: it has not created its log yet") {
		t.Fatalf("the audit printed: %s", said)
	}
	f.start(1, 2)
	if code := <-ended; code != exitOK || !strings.Contains(out.String(), "sink out") {
		said, _ = os.ReadFile(messages.Name())
		t.Errorf("exit code %d:\n%s%s", code, said, &out)
	}
}
