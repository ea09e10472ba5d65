package cli

import (
	"slices"
	"strings"
	"testing"
)

// withoutJSON lists the commands that print no result.
var withoutJSON = []string{
	"forebay run",    // stdout belongs to the stdout sinks
	"forebay health", // it prints nothing
	"forebay help", "forebay completion",
}

func TestEveryCommandThatPrintsTakesJSON(t *testing.T) {
	root := docCommandTree()
	for _, path := range commandPaths(root) {
		c, _, err := root.Find(strings.Fields(path)[1:])
		if err != nil {
			t.Fatal(err)
		}
		switch flag := c.Flags().ShorthandLookup("o"); {
		case slices.Contains(withoutJSON, path):
		case flag == nil || flag.Name != "output" || flag.Value.Set("json") != nil || flag.Value.Set("jsno") == nil:
			t.Errorf("%s has no -o json: register an output or a textOutput", path)
		}
	}
}

func TestMessagesAsJSON(t *testing.T) {
	var out strings.Builder
	w := (&textOutput{json: true}).messages(&out)
	for _, text := range []string{"  1.0s  a \"b\"\n\nc\n", "{\n  \"cost\": 1\n}\n", "{not JSON\n"} {
		if _, err := w.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	want := `{"message":"1.0s  a \"b\""}` + "\n" + `{"message":"c"}` + "\n{\n  \"cost\": 1\n}\n" + `{"message":"{not JSON"}` + "\n"
	if out.String() != want {
		t.Errorf("got\n%s", out.String())
	}
}
