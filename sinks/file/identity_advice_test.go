package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A sink that was never opened does not know its name, so it cannot name a command for itself.
func TestAnUnreadableClaimNamesNoCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, identityName), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := newSink(t, Config{Dir: dir}).Claim(t.Context())
	if err == nil || !strings.Contains(err.Error(), "restore it") || strings.Contains(err.Error(), "`forebay") {
		t.Errorf("Claim: %v", err)
	}
}
