package validate

import (
	"errors"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/internal/base/systemd"
	"forebay/sinks/kinds"
)

func TestPathsInAPrivateTmpAreRefused(t *testing.T) {
	box := systemd.ParseSandbox("3 1 254:0 /tmp/systemd-private-1f-forebay.service-Ab/tmp /own rw - ext4 /dev/vda rw")
	f, err := config.Parse("f.toml", []byte(`node.dataDir = "/own/data"
sinks.files.file.dir = "/own/out"
sinks.kept.file.dir = "/srv/out"
receivers.web.http.listen = "127.0.0.1:8080"
receivers.web.http.tls = { cert = "/own/a.crt", key = "/etc/forebay/a.key" }
`), config.BuiltIn(kinds.All()...))
	if err != nil {
		t.Fatal(err)
	}
	err = f.Check(Lasting(f, box), func(report config.Report) { f.CheckHiddenFiles(box, report) })
	want := []string{
		"f.toml:1: node.dataDir: /own/data would be deleted",
		"f.toml:2: sinks.files.file.dir: /own/out would be deleted",
		"f.toml:5: receivers.web.http.tls: cannot read /own/a.crt: the systemd unit",
	}
	problems, _ := errors.AsType[config.Problems](err)
	if len(problems) != len(want) {
		t.Fatal(err)
	}
	for i, p := range problems {
		if !strings.HasPrefix(p.String(), want[i]) {
			t.Errorf("got %s, want %s", p, want[i])
		}
	}
	if err := Lasting(f, systemd.Sandbox{}); err != nil {
		t.Errorf("without a sandbox: %v", err)
	}
}
