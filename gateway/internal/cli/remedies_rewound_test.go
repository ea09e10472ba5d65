package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestStatusNamesTheResumeThatARewoundSinkAccepts(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.produce(0, "3")
	pattern := func(sink, more string) string {
		return strings.Replace(d.tableSinks(sink), fmt.Sprintf("table = %q", sink), fmt.Sprintf(`table = "%s_{topic}"%s`, sink, more), 1)
	}
	d.run(d.tableSinks("one") + pattern("many", "") + pattern("keyed", `, mode = "upsert", key = ["o"]`) + "[sinks.printed.stdout]\n")
	d.awaitSinks("idle", 2, "one", "many", "keyed", "printed")
	d.order("sinks rewind * --to oldest")
	d.exec("DELETE FROM one; DELETE FROM many_clicks")
	for sink, needsFlag := range map[string]bool{"one": false, "keyed": false, "many": true, "printed": true} {
		command := d.statusNames("forebay sinks resume " + sink)
		if strings.Contains(command, "--accept-repeats") != needsFlag {
			t.Errorf("status suggests %s", command)
		}
		d.types(command)
		d.awaitSinks("idle", 2, sink)
	}
	d.wantSums(map[string]int{"one": 3, "many_clicks": 3, "keyed_clicks": 3})
}
