package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
)

// textOutput is the flag --output of a command that prints no table. Its text is printed as it is,
// without completing the commands in it.
type textOutput struct{ json bool }

func (o *textOutput) register(c *cobra.Command) {
	c.Flags().VarP(o, "output", "o", "output format: text or json")
	_ = c.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"text", "json"}, cobra.ShellCompDirectiveNoFileComp))
}

// Set implements pflag.Value. It takes "table" too, so that one value suits all commands.
func (o *textOutput) Set(text string) error {
	if o.json = text == "json"; !o.json && text != "text" && text != "table" {
		return errors.New("expected text or json")
	}
	return nil
}

// String implements pflag.Value.
func (o *textOutput) String() string {
	if o.json {
		return "json"
	}
	return "text"
}

// Type implements pflag.Value.
func (o *textOutput) Type() string { return "text|json" }

// write prints data as JSON, or else the text.
func (o *textOutput) write(w io.Writer, data any, format string, args ...any) error {
	if o.json {
		return outputJSON.write(w, data, nil)
	}
	_, err := fmt.Fprintf(w, format, args...)
	return err
}

// messages returns the writer for a command that reports as it goes.
func (o *textOutput) messages(w io.Writer) io.Writer {
	if o.json {
		return jsonMessages{w}
	}
	return w
}

// jsonMessages writes each line as {"message": "…"}. A Write must hold whole lines. One that is a
// JSON object already passes unchanged.
type jsonMessages struct{ to io.Writer }

// Write implements io.Writer.
func (m jsonMessages) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte("{")) && json.Valid(p) {
		return m.to.Write(p)
	}
	encoder := json.NewEncoder(m.to)
	encoder.SetEscapeHTML(false)
	for line := range bytes.Lines(p) {
		if line = bytes.TrimSpace(line); len(line) == 0 {
			continue
		}
		if err := encoder.Encode(map[string]string{"message": string(line)}); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}
