package e2e_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// variant builds the program with an overlay, once per name. sources maps absolute paths to their
// new contents. The real files stay unchanged.
func variant(t *testing.T, name string, sources map[string]string) (program string) {
	t.Helper()
	dir := filepath.Join(shared.dir, "variant", name)
	program = filepath.Join(dir, "forebay")
	if _, err := os.Stat(program); err == nil {
		return program
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	replace := map[string]string{}
	for path, text := range sources {
		replace[path] = filepath.Join(dir, filepath.Base(path))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	list := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(list, overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "go", "build", "-overlay", list, "-o", program, "forebay/cmd/forebay")
	if said, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("building the program for %q: %v\n%s", name, err, said)
	}
	return program
}

// changed returns a source file with old replaced. old must occur exactly once.
func changed(t *testing.T, path, old, now string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if strings.Count(string(text), old) != 1 {
		t.Fatalf("%s is not as it is known here: look for %q", path, old)
	}
	return strings.Replace(string(text), old, now, 1)
}

// answer returns a command's output, without surrounding space.
func answer(t *testing.T, command ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).Output()
	if err != nil {
		t.Fatalf("%q: %v", command, err)
	}
	return strings.TrimSpace(string(out))
}
