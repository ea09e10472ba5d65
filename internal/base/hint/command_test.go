package hint

import (
	"os/exec"
	"testing"
)

func TestAShellTakesAWordAsItIs(t *testing.T) {
	for text, want := range map[string]string{"/etc/forebay/n-1.toml": "/etc/forebay/n-1.toml", "a b": "'a b'", "": "''", "it's $HOME": `'it'\''s $HOME'`, "é~;": "'é~;'"} {
		word := Word(text)
		if word != want {
			t.Errorf("%q is written %s, want %s", text, word, want)
		}
		if got, err := exec.CommandContext(t.Context(), "sh", "-c", "printf %s "+word).Output(); err != nil || string(got) != text {
			t.Errorf("a shell takes %s for %q, %v", word, got, err)
		}
	}
}

// Each command is completed once.
func TestCommandsAreCompleted(t *testing.T) {
	lacks := func(words []string) string {
		if places(words) || !offline(words) {
			return ""
		}
		return "-c x.toml"
	}
	for text, want := range map[string]string{
		"see `forebay wal verify`, or `forebay wal repair -c FILE --lane 2`": "see `forebay wal verify -c x.toml`, or `forebay wal repair --lane 2 -c x.toml`",
		"`forebay operator recover` ends it; `forebay operator peers`":       "`forebay operator recover -c x.toml` ends it; `forebay operator peers`",
		"`forebay wal verify --data-dir=/d` and forebay wal verify":          "`forebay wal verify --data-dir=/d` and forebay wal verify",
		"`forebay gaps skip t 0 -c FILE`":                                    "`forebay gaps skip t 0 -c FILE`",
	} {
		got := complete(text, lacks)
		if got != want || complete(got, lacks) != want {
			t.Errorf("%s\nbecame %s\nwant   %s", text, got, want)
		}
	}
}

func TestAnArgumentWithADashComesAfterAllFlags(t *testing.T) {
	for topic, want := range map[string]string{
		"a-b": "`forebay offsets set a-b --to OFFSET --addr x`",
		"-ab": "`forebay offsets set --to OFFSET --addr x -- -ab`",
		"-c":  "`forebay offsets set --to OFFSET --addr x -- -c`",
	} {
		c := Context{Flags: map[string]string{"addr": "x"}}
		got := c.Complete(Command("offsets set", []string{topic}, "--to", "OFFSET"))
		if got != want || c.Complete(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// FuzzComplete: a text may quote a record, so it can hold anything that looks like a command.
func FuzzComplete(f *testing.F) {
	for _, text := range []string{"`forebay  `", "`forebay -c FILE`", "`forebay \u00a0`", "`forebay wal verify -c FILE`"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		complete(text, func(words []string) string {
			if len(words) == 0 {
				t.Fatalf("a command without a word in %q", text)
			}
			return "--addr x"
		})
	})
}
