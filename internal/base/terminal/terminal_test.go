package terminal

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"pgregory.net/rapid"
)

// A table escapes its cells. Otherwise a quoted record could move the cursor or look like a row.
func TestATableTakesNothingFromARecord(t *testing.T) {
	got := Render(Screen{}, func(t *Table) {
		t.Row("SINK", "LAST ERROR", "STATE")
		t.Row("pages", "bad\tvalue \x1b[2J\u009b31m\nother  idle", "blocked")
	})
	want := "SINK   LAST ERROR                                STATE\n" +
		`pages  bad\tvalue \x1b[2J\u009b31m\nother  idle  blocked` + "\n"
	if got != want {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
}

// Columns must align as text/tabwriter does, because scripts rely on that layout.
func TestColumnsAlignAsTabwriterDoes(t *testing.T) {
	row := rapid.SliceOfN(rapid.StringMatching(`[a-cé ]{0,6}`), 0, 5)
	rapid.Check(t, func(t *rapid.T) {
		rows := rapid.SliceOfN(row, 0, 12).Draw(t, "rows")
		var want strings.Builder
		w := tabwriter.NewWriter(&want, 0, 0, gutter, ' ', 0)
		for _, row := range rows {
			fmt.Fprintln(w, strings.Join(row, "\t"))
		}
		if err := w.Flush(); err != nil {
			t.Fatal(err)
		}
		if got := new(Columns).Text(rows); got != want.String() {
			t.Fatalf("got\n%q, want\n%q", got, want.String())
		}
	})
}

func TestColumnsGrowFromChunkToChunkAndNeverShrink(t *testing.T) {
	var c Columns
	got := ""
	for _, id := range []string{"99", "1000", "7"} {
		got += c.Text([][]string{{id, "x"}})
	}
	if want := "99  x\n1000  x\n7     x\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAWatchedFrameKeepsItsTop(t *testing.T) {
	on := Screen{Width: 40, Height: 6, Now: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
	got := on.Redraw("ERROR\n"+strings.Repeat("x", 41)+"\n\x1b[2Jthird\nfourth\nfifth\n", false)
	want := "\x1b[H\x1b[KERROR\n\x1b[K" + strings.Repeat("x", 41) + "\n\x1b[K\\x1b[2Jthird\n\x1b[K12:00:00Z, Ctrl-C exits; 2 more lines\n\x1b[J"
	if got != want {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
}

func TestEscaperEscapesHoweverTheTextIsSplit(t *testing.T) {
	pieces := map[string]string{"a": "a", "é": "é", "👩\u200d💻": "👩\u200d💻", "\n": "\n", "\t": "\t", "\x1b": `\u001b`, "\u009b": `\u009b`, "\u202e": `\u202e`, "\xff": `\xff`, "\xe2": `\xe2`}
	rapid.Check(t, func(t *rapid.T) {
		var text, want string
		for _, piece := range rapid.SliceOf(rapid.SampledFrom(slices.Sorted(maps.Keys(pieces)))).Draw(t, "pieces") {
			text, want = text+piece, want+pieces[piece]
		}
		var got bytes.Buffer
		w := NewEscaper(&got)
		for text != "" {
			n := rapid.IntRange(1, len(text)).Draw(t, "write")
			if written, err := w.Write([]byte(text[:n])); written != n || err != nil {
				t.Fatalf("wrote %d of %d: %v", written, n, err)
			}
			text = text[n:]
		}
		w.Flush()
		if got.String() != want {
			t.Fatalf("got %q, want %q", &got, want)
		}
	})
}
