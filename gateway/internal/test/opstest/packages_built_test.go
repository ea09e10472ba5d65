package opstest_test

import (
	"path/filepath"
	"runtime"
	"testing"

	"forebay/internal/base/release"
	"forebay/internal/test/releaselist"
	"forebay/internal/test/subprocess"
	"forebay/internal/test/testcache"
)

// packages is the output of `make packages` for one version, and for this machine's architecture.
type packages struct{ version, dir string }

func (p packages) deb() string {
	return filepath.Join(p.dir, "forebay_"+p.version+"_"+runtime.GOARCH+".deb")
}

// archive returns the path of the "tar.gz" or the "image.tar".
func (p packages) archive(kind string) string {
	return filepath.Join(p.dir, "forebay_"+p.version+"_linux_"+runtime.GOARCH+"."+kind)
}

func newPackages(t *testing.T) packages {
	dir, err := filepath.Abs("../dist")
	must(t, err)
	return packages{release.Version, dir}
}

// lastPackages builds the last release with its own Makefile, once for each version of Go.
func lastPackages(t *testing.T) packages {
	last := releaselist.Last()
	dir, err := testcache.Dir("packages-"+last.Commit+"-"+runtime.Version()+"-"+runtime.GOARCH, func(dir string) error {
		return subprocess.Run(command(t, "sh", "-ec", `git clone -q --no-checkout .. "$1"; cd "$1"; git checkout -q "$2"
			make -s packages ARCHES="$4" NFPM="$FOREBAY_NFPM"; mv dist/* "$3"`, "sh", t.TempDir(), last.Commit, dir, runtime.GOARCH))
	})
	must(t, err)
	return packages{last.Version, dir}
}
