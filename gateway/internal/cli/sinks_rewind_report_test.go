package cli

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/api"
	"forebay/internal/base/terminal"
)

func rewindOfTopics(topics int) *rewindReport {
	r := api.SinkRewound{Sink: "rows", To: "0-7,1-9", Next: "forebay sinks resume rows"}
	var terms []string
	for i := range topics {
		topic := fmt.Sprintf("topic%03d", i)
		r.Partitions = append(r.Partitions, api.RewoundPartition{Topic: topic, First: 1, Last: int64(1 + i)})
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s/0 comes again only from offset %d.", topic, i))
		terms = append(terms, fmt.Sprintf("(topic = '%s')", topic))
	}
	r.Warnings = append(r.Warnings, "Other tables refer to these rows.")
	r.Statements = []string{"DELETE FROM rows WHERE\n     " + strings.Join(terms, "\n  OR ") + ";"}
	return &rewindReport{SinkRewound: r, order: api.RewindOrder{To: "90m", WithRefused: true}}
}

func TestARewindFitsTheScreenWithAllOfItsSQLOrNone(t *testing.T) {
	on := terminal.Screen{Terminal: true, Width: 80, Height: 24}
	for _, topics := range []int{1, 3, 5, 8, 10, 12, 20, 200} {
		for _, dryRun := range []bool{false, true} {
			r := rewindOfTopics(topics)
			r.DryRun = dryRun
			r.fit(on, r.rewoundLines)
			text := terminal.Render(on, r.rewoundLines)
			if strings.Count(text, "\n") > 22 || !strings.Contains(text, "Other tables refer") {
				t.Errorf("too long, or a warning is lost:\n%s", text)
			}
			if containsAll(text, []string{strings.Join(strings.Fields(r.Statements[0]), " ")}) {
				continue
			}
			want := "`forebay sinks rewind rows --to 0-7,1-9 --with-refused --all`"
			if dryRun {
				want = strings.Replace(want, "--all", "--dry-run --all", 1)
			}
			counts := []string{want, fmt.Sprintf("%d more like it", topics-1), fmt.Sprintf("of %d topics", topics), fmt.Sprintf("%d lines", topics+1)}
			if topics < 8 || strings.Contains(text, "DELETE") || strings.Contains(text, "topic =") || !containsAll(text, counts) {
				t.Errorf("%d topics:\n%s", topics, text)
			}
		}
	}
}

func TestARepairFitsTheScreen(t *testing.T) {
	on, r := terminal.Screen{Terminal: true, Width: 80, Height: 24}, rewindOfTopics(200)
	fill := func(t *terminal.Table) { r.repairedLines(t, 5) }
	r.fit(on, fill)
	if text := terminal.Render(on, fill); !on.Fits(fill) || !containsAll(text, []string{"199 more like it (--dry-run --all)", "Other tables refer"}) {
		t.Error(text)
	}
}

func TestAPipeGetsAllOfARewind(t *testing.T) {
	r := rewindOfTopics(200)
	r.fit(terminal.Screen{}, r.rewoundLines)
	if text := terminal.Render(terminal.Screen{}, r.rewoundLines); strings.Count(text, "topic199") != 3 {
		t.Error(text)
	}
}
