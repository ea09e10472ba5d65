package cli

import (
	"path/filepath"
	"testing"
)

func TestARecoveryAsRootKeepsTheOwner(t *testing.T) {
	data, config := lastDisk(t, `"lanes":[0],"cluster":1`)
	ofService(t, data)
	wants(t, exitOK, "forebay operator recover --yes-recover forebay -c "+config)
}

func TestAnImportAsRootKeepsTheOwner(t *testing.T) {
	t.Parallel()
	d, _ := withLog(t)
	config, export := d.path("forebay.toml"), filepath.Join(t.TempDir(), "export")
	wants(t, exitOK, "forebay wal export -c "+config+" "+export)
	if err := flipped(segmentsOf(t, d.path("data"))[0]); err != nil {
		t.Fatal(err)
	}
	ofService(t, d.path("data"))
	wants(t, exitOK, "forebay wal import -c "+config+" "+export)
}
