package realkafka

import (
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"forebay/internal/test/subprocess"
	"forebay/internal/test/testcache"
)

//go:embed pom.xml
var pom []byte

//go:embed log4j2.properties
var log4j []byte

// Require is the environment variable that enables tests against a real broker. CI sets it. With
// it, a missing Kafka fails the test. Without it the tests are skipped, so a plain `go test ./...`
// needs only Go.
const Require = "FOREBAY_E2E"

// jars returns the directory with Kafka's jars and log configuration. It fetches them once into
// the user's cache.
func jars(tb testing.TB) string {
	tb.Helper()
	if os.Getenv(Require) == "" {
		tb.Skipf("skipped: needs a real Kafka; run it with %s=1 (Java 25 and Maven)", Require)
	}
	for _, program := range []string{"java", "mvn"} {
		if _, err := exec.LookPath(program); err != nil {
			tb.Fatalf("a real Kafka was asked for by %s, but there is no %s: %v", Require, program, err)
		}
	}
	dir, err := fetchVersion()
	if err != nil {
		tb.Fatalf("fetching Kafka's jars: %v", err)
	}
	return dir
}

// Fetch returns a directory that holds the jars of a pom.xml in lib, and log4j2.properties. Maven
// copies the jars once into the user's cache. flags are further arguments for it.
func Fetch(name string, pom, log4j []byte, flags ...string) (string, error) {
	sum := sha256.Sum256(append(append([]byte{}, pom...), log4j...))
	return testcache.Dir(name+"-"+hex.EncodeToString(sum[:6]), func(dir string) error {
		pomFile := filepath.Join(dir, "pom.xml")
		if err := os.WriteFile(pomFile, pom, 0o644); err != nil {
			return err
		}
		mvn := exec.Command("mvn", "-q", "-B", "-Dstyle.color=never", "-f", pomFile,
			"dependency:copy-dependencies", "-DoutputDirectory="+filepath.Join(dir, "lib"))
		mvn.Dir, mvn.Args = dir, append(mvn.Args, flags...)
		if err := subprocess.Run(mvn); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, "log4j2.properties"), log4j, 0o644)
	})
}
