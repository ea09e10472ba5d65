// Package pyspark runs Spark and pyiceberg against an Iceberg catalog, for tests and benchmarks.
// The script .ci/install-readers installs both.
package pyspark

import (
	"bufio"
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/base/system"
	"forebay/internal/test/subprocess"
	"forebay/internal/test/testserver"
)

//go:embed session.py
var script string

// Options configure a session.
type Options struct {
	// Catalog is the URL of a REST catalog without a login.
	Catalog string
	// Settings override those of session.py, which suit small tables.
	Settings map[string]string
	// Functions is Python code for [Session.Ask]. It may use the variables session and catalog.
	Functions string
}

// OnS3 returns the settings for a catalog that vends the address and the keys of an S3 store.
func OnS3() map[string]string {
	return map[string]string{"spark.driver.extraClassPath": testserver.Installed("iceberg", "lib", "iceberg-aws-bundle-1.12.0.jar")}
}

// Session is a process that ends with the test. One goroutine uses it at a time.
type Session struct {
	tb        testing.TB
	log       string
	questions io.Writer
	answers   *bufio.Reader
}

// Start does not wait for Spark. The first question does.
func Start(tb testing.TB, o Options) *Session {
	tb.Helper()
	settings, errSettings := json.Marshal(o.Settings)
	cmd := exec.Command(testserver.Python(tb), "-c", script, o.Catalog, string(settings), o.Functions)
	cmd.Dir = tb.TempDir()
	cmd.Env = append(os.Environ(), "PYTHONPATH="+testserver.Installed("readers"), "SPARK_LOCAL_IP=127.0.0.1", "PYSPARK_PYTHON="+cmd.Path,
		"AWS_EC2_METADATA_DISABLED=true", "AWS_REGION=us-east-1")
	cmd.SysProcAttr = system.Child(true)
	log, errLog := os.Create(filepath.Join(cmd.Dir, "log"))
	questions, errIn := cmd.StdinPipe()
	answers, theirs, errOut := os.Pipe()
	if err := cmp.Or(errSettings, errLog, errIn, errOut); err != nil {
		tb.Fatal(err)
	}
	defer log.Close()
	defer theirs.Close()
	tb.Cleanup(func() { answers.Close() })
	cmd.Stdout, cmd.Stderr = log, log
	cmd.ExtraFiles = []*os.File{theirs}
	subprocess.ForTest(tb, cmd)
	return &Session{tb: tb, log: log.Name(), questions: questions, answers: bufio.NewReader(answers)}
}

// Ask calls the function that the first word names, and scans the list that it returns.
func (s *Session) Ask(question string, answer ...any) {
	s.tb.Helper()
	fmt.Fprintln(s.questions, strings.ReplaceAll(question, "\n", " "))
	if _, err := fmt.Fscanln(s.answers, answer...); err != nil {
		said, _ := os.ReadFile(s.log)
		_, failure, _ := strings.Cut(string(said), "Traceback")
		s.tb.Fatalf("%s: %v. The readers of .ci/install-readers say:\n%.12000s", question, err, cmp.Or(failure, string(said)))
	}
}

// SQL runs a statement, and returns the first value of its result, or 0.
func (s *Session) SQL(statement string) (first int64) {
	s.tb.Helper()
	s.Ask("sql "+statement, &first)
	return first
}

// PID returns that of Spark's virtual machine.
func (s *Session) PID() (pid int) {
	s.tb.Helper()
	s.Ask("java_pid", &pid)
	return pid
}
