package replay

import (
	"path/filepath"
	"testing"
)

// The first run ends before its cursor moves. The second would gather other bounds.
func TestAReplayGathers(t *testing.T) {
	for kind, sink := range map[string]string{"file": toFiles, "sqlite": toTable} {
		t.Run(kind, func(t *testing.T) {
			w, sink := newWorld(t), sink+strict+"sinks.s.gather = {}\n"
			w.refused = w.path("refused.jsonl")
			w.after = func(written uint64, interrupt func()) {
				if written > 0 {
					interrupt()
				}
			}
			w.run(sink, Range{"oldest", "0-2"}, "canceled")
			if res := w.run(sink, Range{"oldest", "newest"}, ""); res.Found != 2 || res.Written != 3 {
				t.Errorf("the second run says %+v", res)
			}
			w.wantValues("1 2 4 5")
			if files, _ := filepath.Glob(w.path("out/batch-*")); kind == "file" && len(files) != 2 {
				t.Errorf("the files are %v", files)
			}
		})
	}
}
