package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"forebay/internal/test/realkafka"
)

// shared holds the one program and the one Kafka that all tests use.
var shared struct {
	kafka realkafka.Shared
	dir   string
	build func() error
}

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "forebay-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	shared.dir = dir
	shared.build = sync.OnceValue(build)
	code := m.Run()
	shared.kafka.Close()
	os.RemoveAll(dir)
	os.Exit(code)
}

// build makes the program as a user would, or with the race detector. It leaves out the data for
// debuggers, because the program then links faster.
func build() error {
	race := os.Getenv("FOREBAY_E2E_RACE") != ""
	if dir := os.Getenv("FOREBAY_TEST_BIN"); dir != "" && !race {
		// `make test` has built it. Another process makes the copy, because a child of another
		// test could inherit the open file. The start would then fail with "text file busy".
		return exec.Command("cp", filepath.Join(dir, "forebay"), shared.dir).Run()
	}
	args := []string{"build", "-ldflags=-w", "-o", shared.dir}
	if race {
		args = append(args, "-race")
	}
	cmd := exec.Command("go", append(args, "forebay/cmd/forebay")...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building the program: %w\n%s", err, out)
	}
	return nil
}

// program returns the path of the program, which is built once.
func program(t *testing.T) string {
	t.Helper()
	if err := shared.build(); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(shared.dir, "forebay")
}

// sharedKafka is the cluster for tests that leave its nodes alone.
func sharedKafka(t *testing.T) *realkafka.Cluster {
	t.Helper()
	return shared.kafka.Get(t, realkafka.Options{})
}

// soak reports whether the long versions were asked for.
func soak() bool { return os.Getenv("FOREBAY_SOAK") != "" }

// size chooses between the quick and the long version of a test.
func size(quick, long int) int {
	if soak() {
		return long
	}
	return quick
}
