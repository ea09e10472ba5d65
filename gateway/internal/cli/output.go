package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/inspect/display"
	"forebay/internal/base/hint"
	"forebay/internal/base/terminal"
)

// output is the flag --output. A wrong value is refused before anything is asked or changed.
type output string

const (
	outputTable output = "table"
	outputJSON  output = "json"
)

func (o *output) register(c *cobra.Command) {
	*o = outputTable
	c.Flags().VarP(o, "output", "o", "output format: table or json")
	_ = c.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"table", "json"}, cobra.ShellCompDirectiveNoFileComp))
}

// Set implements pflag.Value.
func (o *output) Set(text string) error {
	switch output(text) {
	case outputTable, outputJSON:
		*o = output(text)
		return nil
	}
	return errors.New("expected table or json")
}

// String implements pflag.Value.
func (o *output) String() string { return string(*o) }

// Type implements pflag.Value.
func (o *output) Type() string { return "table|json" }

// write prints data as JSON, or as the table that fill makes.
func (o output) write(w io.Writer, data any, fill func(*terminal.Table)) error {
	return o.writeOn(w, terminal.Screen{}, data, fill)
}

// writeOn is write for tables that fit themselves to a screen.
func (o output) writeOn(w io.Writer, s terminal.Screen, data any, fill func(*terminal.Table)) error {
	if o == outputJSON {
		encoder := json.NewEncoder(w)
		encoder.SetEscapeHTML(false)
		encoder.SetIndent("", "  ")
		return encoder.Encode(data)
	}
	_, err := io.WriteString(w, terminal.Render(s, fill)) // in one Write: see hint.Writer
	return err
}

// render returns what write would print to p.out, so that a file can hold the same text.
func (p *program) render(o output, data any, fill func(*terminal.Table)) ([]byte, error) {
	var text bytes.Buffer
	var w io.Writer = &text
	if out, ok := p.out.(hint.Writer); ok {
		w = hint.Writer{To: &text, Context: out.Context}
	}
	err := o.write(w, data, fill)
	return text.Bytes(), err
}

// rewordedCell is a table cell whose released text is kept for pipes, because scripts may match it.
type rewordedCell struct{ piped, terminal string }

var (
	detachedFrom = rewordedCell{
		piped:    "none: it goes on from Kafka, and needs no --sink-has",
		terminal: "none: it resumes from Kafka, and does not need --sink-has",
	}
	moreInBatch = rewordedCell{
		piped:    "in this batch, which --all parks too",
		terminal: "in this batch; use --all to park them too",
	}
)

func (c rewordedCell) on(screen terminal.Screen) string {
	return display.Wording(screen, c.piped, c.terminal)
}
