// Package opstest_test tests the files that operators use to deploy Forebay: the sample
// configurations, the systemd unit, the packages, the Helm chart and the monitoring files.
package opstest_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/sinks/file"
	"forebay/sinks/postgres"
	"forebay/sinks/stdout"
)

// usedKinds returns only the kinds of sink that these tests configure, so that no other is linked.
func usedKinds() config.Kinds { return config.BuiltIn(file.Kind(), postgres.Kind(), stdout.Kind()) }

// TestTheSamplesAreValid loads each sample as it is, and with its commented keys turned on.
func TestTheSamplesAreValid(t *testing.T) {
	place := t.TempDir()
	if err := os.WriteFile(filepath.Join(place, "node"), []byte("n2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KAFKA_PASSWORD", "secret")
	commented := regexp.MustCompile(`(?m)^# ((\[[\w.]+\]|\w+ *=).*)$`)
	fileSink := regexp.MustCompile(`(?m)^\[sinks\.\w+\.file\]`)
	hidden := regexp.MustCompile(`(?m)^hideState *= true`)
	groups := map[string]string{"forebay": "every gateway that sets none"}
	for _, name := range []string{"forebay.toml", "cluster.toml"} {
		t.Run(name, func(t *testing.T) {
			raw, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			sample := strings.ReplaceAll(string(raw), "/etc/forebay/", place+"/")
			for _, text := range []string{sample, commented.ReplaceAllString(sample, "$1")} {
				f, err := config.Parse(name, []byte(text), usedKinds())
				if err != nil {
					t.Fatalf("%v\n%s", err, text)
				}
				if got, want := f.Cluster != nil, name == "cluster.toml" || text != sample; got != want {
					t.Errorf("has a cluster: %t, want %t", got, want)
				}
				group := f.Receiver.Kafka.Group
				if other := groups[group]; other != "" && other != name {
					t.Errorf("the group %q is also that of %s", group, other)
				}
				groups[group] = name
				if len(hidden.FindAllString(text, -1)) != len(fileSink.FindAllString(text, -1)) {
					t.Error("a file sink does not hide its cursor")
				}
			}
		})
	}
}
