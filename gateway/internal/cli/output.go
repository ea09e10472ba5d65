package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"forebay/internal/api"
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

func bytesText(n int64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB"}
	value, unit := float64(n), 0
	for value >= 1024 && unit < len(units)-1 {
		value, unit = value/1024, unit+1
	}
	if unit == 0 {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", value, units[unit])
}

func timeText(t *time.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}

// timeCell is a time in UTC. Its short form is the time of day, or the date if it is far from now.
func timeCell(s terminal.Screen, at *time.Time) terminal.Brief {
	full := timeText(at)
	switch {
	case full == "":
		return terminal.Brief{}
	case s.Now.Sub(*at).Abs() < 20*time.Hour:
		return terminal.Brief{Full: full, Short: at.UTC().Format("15:04:05Z")}
	}
	return terminal.Brief{Full: full, Short: at.UTC().Format("2006-01-02")}
}

func batchCell(name string) terminal.Brief {
	return terminal.Brief{Full: name, Short: api.ShortBatch(name)}
}
