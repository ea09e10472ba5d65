package systemd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// unitMounts has the kinds of mount that systemd makes for ops/forebay.service.
const unitMounts = `1 0 254:0 / / ro,nosuid,relatime shared:1 - ext4 /dev/vda rw
2 1 0:40 /systemd/inaccessible/dir /run/user ro,nosuid,nodev,noexec shared:2 master:1 - tmpfs tmpfs rw,mode=755
3 1 254:0 /var/tmp/systemd-private-1f-forebay.service-Ab/tmp /var/tmp rw,nosuid - ext4 /dev/vda rw
4 1 254:0 /data/my\040out /data/my\040out rw,nosuid - ext4 /dev/vda rw
5 3 254:0 /var/tmp/bound /var/tmp/bound rw,nosuid - ext4 /dev/vda rw
6 1 254:1 / /broken ro,nosuid - ext4 /dev/vdb ro,errors=remount-ro
`

func TestASandboxNamesTheSettingThatIsInTheWay(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("skipped: these paths are links on other systems")
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink("/run/user/nobody/x", link); err != nil {
		t.Fatal(err)
	}
	const none = "<nil>"
	box := ParseSandbox(unitMounts)
	for path, want := range map[string][3]string{ // to read, to write, to last
		"/data/events":       {none, "ReadWritePaths=/data/events ", none},
		"/data/my out/files": {none, none, none},
		"/run/user/nobody/x": {"ProtectHome", "ProtectHome", none},
		link:                 {"ProtectHome", "ReadWritePaths=/run/user/nobody/x ", none},
		"/run/users":         {none, "ProtectSystem", none},
		"/var/tmp/agent/x":   {"PrivateTmp=no", none, "PrivateTmp=no"},
		"/var/tmp/bound/x":   {none, none, none},
		"/broken/x":          {none, none, none},
		"":                   {none, none, none},
	} {
		for i, got := range []error{box.CheckReadable(path), box.CheckWritable(path), box.CheckLasting(path)} {
			if !strings.Contains(fmt.Sprint(got), want[i]) {
				t.Errorf("%q, check %d: %v, want %s", path, i, got, want[i])
			}
		}
	}
	denied := &fs.PathError{Op: "open", Path: link, Err: fs.ErrPermission}
	for _, err := range []error{box.ExplainRead(denied), box.ExplainWrite(denied, link)} {
		if !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), "ProtectHome") {
			t.Errorf("the cause or the advice is missing: %v", err)
		}
	}
}
