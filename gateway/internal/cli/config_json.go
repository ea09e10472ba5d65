package cli

import (
	"errors"
	"io"

	"github.com/pelletier/go-toml/v2"
	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/editors"
	"forebay/gateway/internal/setup/validate"
)

func (p *program) configSchemaCommand() *cobra.Command {
	var output textOutput
	c := &cobra.Command{
		Use:   "schema",
		Short: "Print the configuration's JSON schema, for editors",
		Long: `Prints a JSON schema that describes every configuration key, with its type,
default and meaning. Save the schema next to your configuration file, and add
this as the first line of the configuration file:

  #:schema ./forebay.schema.json

Editors that use Taplo or Tombi can then complete keys and highlight mistakes.
The schema does not cover rules that involve several keys, so also run
"forebay validate".`,
		Example: `  # Save the schema next to forebay.toml
  forebay config schema > forebay.schema.json`,
		Args: exactly(),
		RunE: func(*cobra.Command, []string) error {
			schema, err := editors.SchemaWith(p.kinds())
			if err == nil {
				_, err = io.WriteString(p.out, schema) // both forms are JSON
			}
			return err
		},
	}
	output.register(c)
	return c
}

// writeTOML prints a TOML document as it is, or as JSON.
func (o *textOutput) writeTOML(w io.Writer, text string) error {
	var document map[string]any
	if o.json {
		if err := toml.Unmarshal([]byte(text), &document); err != nil {
			return err
		}
	}
	return o.write(w, document, "%s", text)
}

// validation is what `validate -o json` prints.
type validation struct {
	File     string              `json:"file"`
	Valid    bool                `json:"valid"`
	Problems []validationProblem `json:"problems"`
	Warnings []string            `json:"warnings"`
}

// validationProblem has the line 0 and no key if it is about the whole file.
type validationProblem struct {
	Line    int    `json:"line"`
	Key     string `json:"key"`
	Message string `json:"message"`
}

func newValidation(path string, warnings []validate.Warning, failure error) validation {
	v := validation{path, failure == nil, []validationProblem{}, []string{}}
	for _, warning := range warnings {
		v.Warnings = append(v.Warnings, warning.Text)
	}
	var problems config.Problems
	if failure != nil && !errors.As(failure, &problems) {
		problems = config.Problems{{Message: failure.Error()}}
	}
	for _, problem := range problems {
		v.Problems = append(v.Problems, validationProblem{problem.Line, problem.Key, problem.Message})
	}
	return v
}

// printValidation prints the result of validate as JSON. It returns the exit code as an error.
func (p *program) printValidation(path string, warnings []validate.Warning, failure error) error {
	if err := outputJSON.write(p.out, newValidation(path, warnings, failure), nil); err != nil || failure == nil {
		return err
	}
	return &exitError{code: exitCode(failure)}
}
