package cli

import (
	"bytes"
	"os"
	"strings"
	"syscall"
	"testing"
)

// full is a disk without space.
type full struct{}

func (full) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

// Every command that prints fails if its output cannot be written.
func TestWhatCannotBeWrittenIsAFailure(t *testing.T) {
	config := t.TempDir() + "/forebay.toml"
	if err := os.WriteFile(config, []byte("[node]\ndataDir = \"/d\"\n[receiver.kafka]\nbrokers = [\"h:1\"]\ntopics = [\"t\"]\n[sinks.s.stdout]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range []string{"version", "validate -c " + config, "config show -c " + config} {
		var errs bytes.Buffer
		code := (&program{out: full{}, err: &errs}).run(t.Context(), strings.Fields(args))
		if code != exitFailure || !strings.Contains(errs.String(), syscall.ENOSPC.Error()) {
			t.Errorf("%s: exit code %d, %q", args, code, errs.String())
		}
	}
}
