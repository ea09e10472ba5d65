package whole

import (
	"os"
	"slices"
	"strings"
	"testing"

	"forebay/internal/test/releaselist"
)

// A build is a version of Forebay that takes part in a benchmark.
type build struct{ name, path string }

// builds returns this source's program, and then the releases that FOREBAY_BENCH_RELEASES names,
// such as "0.3 0.4".
func (h *harness) builds(t *testing.T) []build {
	t.Helper()
	all, releases := []build{{"this", h.program}}, releaselist.All()
	for name := range strings.FieldsSeq(os.Getenv("FOREBAY_BENCH_RELEASES")) {
		at := slices.IndexFunc(releases, func(r releaselist.Release) bool { return r.Minor.String() == name })
		if at < 0 {
			t.Fatalf("there is no release %q", name)
		}
		all = append(all, build{name, releases[at].Program(t)})
	}
	return all
}

// rivalRelease returns the release that takes the place of the peer in a benchmark of two contenders. ok is
// false unless FOREBAY_BENCH_RELEASES names one.
func (h *harness) rivalRelease(t *testing.T) (release build, ok bool) {
	t.Helper()
	all := h.builds(t)
	if len(all) > 2 {
		t.Fatal("this benchmark can run beside only one release")
	}
	return all[len(all)-1], len(all) == 2
}
