package validate

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/base/preflight"
	"forebay/sinks/kinds"
)

func TestThePlanSaysWhichSinkIsUnfinished(t *testing.T) {
	path := filepath.Join(t.TempDir(), "forebay.toml")
	text := "node.dataDir = 'data'\nreceiver.kafka = { brokers = ['127.0.0.1:1'], topics = ['orders'] }\n[sinks.out.stdout]\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := Load(path, config.BuiltIn(kinds.All()...))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		plan, slow := &planner{file: f}, &intake{from: f.Sources()[0], feeds: f.Sources()[0].Feeding(), ready: make(chan struct{})}
		go plan.addSink(t.Context(), sinkCheck{file: f, name: "out", intakes: intakes{slow}, pools: new(sinkbuild.Pools)}, func(preflight.Result) {})
		synctest.Wait()
		if sinks := plan.result().Sinks; len(sinks) != 1 || sinks[0].Problem == "" {
			t.Errorf("the unfinished plan is %+v", sinks)
		}
		close(slow.ready)
		synctest.Wait()
		if sinks := plan.result().Sinks; len(sinks) != 1 || sinks[0].Problem != "" {
			t.Errorf("the finished plan is %+v", sinks)
		}
	})
}
