package status

import (
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/base/certs"
)

func TestCertificateWarningsFollowAReloadAndOutlastTheExpiry(t *testing.T) {
	const day = 24 * time.Hour
	dir := t.TempDir()
	if err := certs.Make(dir, []string{"client"}, 40*day); err != nil {
		t.Fatal(err)
	}
	const sink = "[sinks.out.stdout]\n"
	first := parse(t, strings.ReplaceAll("tls = { ca = 'DIR/ca.crt', cert = 'DIR/client.crt', key = 'DIR/client.key' }\n", "DIR", dir)+sink)
	c := &Certificates{Lanes: lanes.NewSet(lanes.Config{File: first}), InForce: &inforce.Config{First: first}}
	c.Refresh()
	for days, want := range map[time.Duration][]string{
		9:    nil,
		11:   {"client.crt (receiver.kafka.tls) expires at"},
		3651: {"client.crt (receiver.kafka.tls) expired at", `the CA certificate "CN=forebay cluster"`},
	} {
		got := c.warnings(time.Now().Add(days * day))
		if len(got) != len(want) {
			t.Fatalf("after %d days: got %v, want %q", days, got, want)
		}
		for i, words := range want {
			if !strings.Contains(got[i].Message, words) {
				t.Errorf("after %d days, %q is missing from: %s", days, words, got[i].Message)
			}
		}
	}
	first.Node.CertificateWarning = config.Duration(day)
	if early, late := c.warnings(time.Now().Add(38*day)), c.warnings(time.Now().Add(39*day)); len(early) != 0 || len(late) != 1 {
		t.Errorf("with a period of one day, the warnings are %v and then %v", early, late)
	}
	c.InForce.SetFile(parse(t, sink))
	c.Refresh()
	if got := c.warnings(time.Now().Add(41 * day)); len(got) > 0 {
		t.Errorf("after a reload has removed the files: %v", got)
	}
}
