package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/dryrun"
)

// defaultSample is how many records of the log give the columns without --last.
const defaultSample = 1000

// inferFlags are the flags of mapping infer.
type inferFlags struct {
	mappingFlags
	options  dryrun.InferOptions
	registry string
	sql      bool
}

func (p *program) mappingInferCommand() *cobra.Command {
	var f inferFlags
	c := &cobra.Command{
		Use:   "infer",
		Short: "Propose a mapping's columns, and a table, from some records",
		Long: `Prints columns for the fields of some records, as TOML to paste into a mapping.
For an SQL sink or --dialect, a comment has the CREATE TABLE. Nothing is created.

Stdin may hold JSON lines, indented documents, or a list of records. It needs no
configuration. With --sink, the records pass through that sink's mapping. With
--last N they are the newest N of the log. Without a pipe or file, N is 1000.

For Avro, Protobuf or JSON Schema, give one value in base64 on each line, and add
--base64. Without --sink, also name the schema registry with --registry.

The exit code is 1 if the sink would refuse a record even with these columns.`,
		Example: `  forebay mapping infer < orders.jsonl
  forebay mapping infer --dialect postgres --table orders --sql < orders.jsonl
  forebay mapping infer --registry http://localhost:8081 --base64 < orders.b64
  forebay mapping infer -c forebay.toml --sink lake --last 5000`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error { return p.inferMapping(c, &f) },
	}
	f.register(c)
	c.Flags().StringVar(&f.options.Dialect, "dialect", "", "propose for this `KIND`: postgres, mysql, sqlite or clickhouse")
	c.Flags().StringVar(&f.options.Table, "table", "records", "the `TABLE` for --dialect")
	c.Flags().StringVar(&f.options.Each, "each", "", "the mapping's each, an `EXPRESSION`")
	c.Flags().StringVar(&f.options.Unwrap, "unwrap", "", "the mapping's unwrap: the `ENVELOPE` connect, debezium or debezium-flat")
	c.Flags().StringVar(&f.registry, "registry", "", "the `URL` of the schema registry, if there is no --sink")
	c.Flags().BoolVar(&f.sql, "sql", false, "print only the CREATE TABLE")
	return c
}

func (f *inferFlags) parseRegistry() error {
	if f.registry == "" {
		return nil
	}
	if f.sink != "" {
		return errors.New(`--registry cannot be used with --sink: add the registry to the configuration, and set fields = "registry" in the sink's mapping`)
	}
	registry, err := dryrun.ParseRegistry(f.registry)
	f.options.Registry = &registry
	return err
}

func (p *program) inferMapping(c *cobra.Command, f *inferFlags) error {
	if err := f.check(c); err != nil {
		return err
	}
	if !slices.Contains([]string{"", "postgres", "mysql", "sqlite", "clickhouse"}, f.options.Dialect) {
		return usageError{fmt.Errorf("--dialect %q: want postgres, mysql, sqlite or clickhouse", f.options.Dialect)}
	}
	if f.options.Dialect == "clickhouse" && f.options.Each != "" {
		return usageError{errors.New("--each does not go with --dialect clickhouse: that sink takes one row for each record")}
	}
	if c.Flags().Changed("table") && f.options.Dialect == "" {
		return usageError{errors.New("--table goes with --dialect")}
	}
	if err := f.parseRegistry(); err != nil {
		return usageError{err}
	}
	file := new(config.File)
	if f.sink != "" || c.Flags().Changed("config") {
		var err error
		if file, err = dryrun.LoadUnfinished(f.path, p.extra...); err != nil {
			return configError(f.path, err)
		}
		if err := wantSink("--sink", file, f.sink); err != nil {
			return err
		}
	}
	trial := p.trial(c, &f.mappingFlags, file, defaultSample)
	if f.sink == "" && trial.Template == nil {
		return usageError{errors.New("give records on stdin, or take those of the log with --sink NAME")}
	}
	found, failure := dryrun.Infer(c.Context(), trial, f.options)
	if found == nil {
		return failure
	}
	text := found.TOML
	if f.sql {
		if text = found.SQL; text == "" && failure == nil {
			return usageError{errors.New("--sql needs an SQL sink or --dialect")}
		}
		for _, doubt := range found.Doubts() {
			trial.Warn(doubt)
		}
	}
	return errors.Join(failure, f.output.write(p.out, found, "%s", text))
}
