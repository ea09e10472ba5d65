package cli

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"forebay/internal/api/apiclient"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

// TestTheGatewayOutlivesTheReadersOfItsLog: a dead log shipper or a closed pipe does not end it.
// SIGHUP ends it as gracefully as SIGTERM does.
func TestTheGatewayOutlivesTheReadersOfItsLog(t *testing.T) {
	for _, told := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(told.String(), func(t *testing.T) {
			// Under nohup the child would inherit an ignored signal. Catching it here gives the
			// child the default.
			caught := make(chan os.Signal, 1)
			signal.Notify(caught, told)
			defer signal.Stop(caught)
			read, write, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			read.Close()
			defer write.Close()
			cmd, client := unjoined(t)
			cmd.Stdout, cmd.Stderr = write, write
			p := subprocess.ForTest(t, cmd)
			await.That(t, "the node to come up", func() bool {
				if p.Exited() {
					t.Fatalf("ended by itself: %v", p.Wait())
				}
				status, err := client.Status(t.Context())
				return err == nil && len(status.Lanes) > 0
			})
			tick := time.NewTicker(10 * time.Millisecond)
			defer tick.Stop()
			deadline := time.After(patience)
			// Repeat the signal, as timeout(1) and a shell whose terminal hangs up do.
			for began := time.Now(); ; {
				select {
				case <-tick.C:
					if time.Since(began) < sameSignal/2 { // the exit may take longer under -race
						_ = p.Signal(told)
					}
					continue
				case <-p.Done():
					if err := p.Wait(); err != nil {
						t.Errorf("told to stop, it ended with: %v", err)
					}
				case <-deadline:
					t.Error("told to stop, it does not end")
				}
				return
			}
		})
	}
}

// A second signal ends a command that does not stop, if it comes a while after the first.
func TestASecondSignalEndsWhatDoesNotStop(t *testing.T) {
	t.Parallel()
	fifo := filepath.Join(t.TempDir(), "forebay.toml")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	// The command blocks, because nothing is written to the FIFO.
	cmd := exec.CommandContext(t.Context(), "forebay", "validate", "-c", fifo)
	p := subprocess.ForTest(t, cmd)
	reading, err := os.OpenFile(fifo, os.O_WRONLY, 0) // returns once the command opens it
	if err != nil {
		t.Fatal(err)
	}
	defer reading.Close()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	deadline := time.After(patience)
	for began := time.Now(); ; {
		select {
		case <-tick.C:
			_ = p.Signal(syscall.SIGTERM)
		case <-p.Done():
			status, ok := p.State().Sys().(syscall.WaitStatus)
			if took := time.Since(began); !ok || status.Signal() != syscall.SIGTERM || took < sameSignal {
				t.Errorf("ended after %s with %v", took, p.Wait())
			}
			return
		case <-deadline:
			t.Fatal("does not end")
		}
	}
}

// unjoined returns the command for a gateway whose Kafka is not there, and a client for it.
func unjoined(t *testing.T) (*exec.Cmd, *apiclient.Client) {
	t.Helper()
	address, dir := freeAddress(t), t.TempDir()
	text := fmt.Sprintf("[node]\ndataDir = %q\nhttp = %q\n[wal]\nminFree = \"1MiB\"\n[receiver.kafka]\nbrokers = [\"127.0.0.1:1\"]\ntopics = [\"clicks\"]\n[sinks.files.file]\ndir = %q\n",
		filepath.Join(dir, "data"), address, filepath.Join(dir, "files"))
	path := filepath.Join(dir, "forebay.toml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return exec.CommandContext(t.Context(), "forebay", "run", "-c", path), apiclient.New(address, "")
}
