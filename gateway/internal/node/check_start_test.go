package node

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/gateway/internal/setup/validate"
	"forebay/internal/storage/datadir"
)

// wantRefused checks that validate changes nothing, and fails with the same message as a start.
func (p *place) wantRefused(t *testing.T, words string) {
	t.Helper()
	before := contents(t, p.dir)
	if err := validate.Places(t.Context(), p.config()); err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("validate says %v, want %q", err, words)
	}
	if diff := cmp.Diff(before, contents(t, p.dir)); diff != "" {
		t.Errorf("validate has changed files (-before +after):\n%s", diff)
	}
	_ = p.mustFail(words)
}

// ranOnce gives a place where a node has run.
func ranOnce(t *testing.T) *place {
	t.Helper()
	p := newPlace(t, nil, "clicks")
	r := p.start()
	r.awaitLead()
	r.stop()
	if err := validate.Places(t.Context(), p.config()); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestValidateRefusesWhatAStartRefuses(t *testing.T) {
	t.Parallel()
	edit := func(p *place, with string) {
		text, err := os.ReadFile(p.path("data/node.json"))
		if err != nil {
			p.t.Fatal(err)
		}
		p.overwrite("data/node.json", strings.Replace(string(text), "{", "{"+with+",", 1))
	}
	for name, c := range map[string]struct {
		change func(p *place)
		words  string
	}{
		"node.json is lost":    {func(p *place) { p.move("data/node.json", "gone") }, "no node.json: run `forebay wal repair"},
		"node.json is damaged": {func(p *place) { p.overwrite("data/node.json", "{") }, "node.json is damaged"},
		"another node":         {func(p *place) { p.node = `id = "n2"` }, `belongs to node "n1"`},
		"a lane is gone":       {func(p *place) { p.move("data/lanes/0", "gone") }, "is missing or empty"},
		"a recovery is open":   {func(p *place) { edit(p, `"recovering":true`) }, datadir.ErrRecovering.Error()},
		"no cluster":           {func(p *place) { edit(p, `"cluster":1`) }, "the configuration has no [cluster]"},
		"other lanes": {func(p *place) {
			p.node = newClusterOfOne(p.t.(*testing.T), nil).node + "\nlanes = 2"
		}, "cluster.lanes is 2"},
		"a first start":     {func(p *place) { p.move("data", "gone") }, "belongs to log "},
		"an unread topic":   {func(p *place) { p.sinks = p.fileSink("files", `topics = ["klicks"]`) }, `the sink's topics include "klicks"`},
		"only dead letters": {func(p *place) { p.sinks += p.fileSink("main", `refused = "sink:files"`) }, "would now receive only dead letters"},
		"an unread topic at the first start": {func(p *place) {
			p.move("data", "gone")
			p.sinks = p.fileSink("new", `topics = ["klicks"]`)
		}, `the sink's topics include "klicks"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := ranOnce(t)
			c.change(p)
			p.wantRefused(t, c.words)
		})
	}
}

// A node of a cluster gets its log from the others, so its empty directory proves nothing.
func TestValidateAcceptsAnEmptiedNodeOfACluster(t *testing.T) {
	t.Parallel()
	p := ranOnce(t)
	p.move("data", "gone")
	p.node = newClusterOfOne(t, nil).node
	p.sinks = p.fileSink("files", "delivery = \"at-least-once\"\ntopics = [\"old\"]")
	if err := validate.Places(t.Context(), p.config()); err != nil {
		t.Error(err)
	}
	p.overwrite("files/.forebay.json", foreign)
	if err := validate.Places(t.Context(), p.config()); err == nil {
		t.Error("the directory of another gateway is valid")
	}
}
