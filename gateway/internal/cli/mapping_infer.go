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
		Short: "Propose mapping columns and a table from sample records",
		Long: `Proposes a column for each field in the sample records, and prints the columns
as TOML that you can paste into a mapping. For an SQL sink, or with --dialect, a
comment contains the matching CREATE TABLE statement. Nothing is created.

Stdin can contain JSON lines, indented JSON documents or a list of records, and
no configuration file is required. With --sink, the records first pass through
that sink's mapping. With --sink and --last N, the command uses the newest N
records in the log instead of stdin. If stdin is neither a pipe nor a file, N
defaults to 1000.

For Avro, Protobuf or JSON Schema records, provide one base64-encoded value per
line and add --base64. Without --sink, also specify the schema registry with
--registry.

The exit code is 1 if the sink would refuse a record even with the proposed
columns.`,
		Example: `  # Print a PostgreSQL CREATE TABLE statement for a file of JSON records
  forebay mapping infer --dialect postgres --table orders --sql < orders.jsonl

  # Propose columns for records that use a schema registry
  forebay mapping infer --registry http://localhost:8081 --base64 < orders.b64

  # Propose columns for a sink from the newest 5000 records in the log
  forebay mapping infer -c forebay.toml --sink lake --last 5000`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error { return p.inferMapping(c, &f) },
	}
	f.register(c)
	c.Flags().StringVar(&f.options.Dialect, "dialect", "", "propose columns for this `KIND` of database: postgres, mysql, sqlite or clickhouse")
	c.Flags().StringVar(&f.options.Table, "table", "records", "`TABLE` name to use with --dialect")
	c.Flags().StringVar(&f.options.Each, "each", "", "`EXPRESSION` to use as the mapping's each setting")
	c.Flags().StringVar(&f.options.Unwrap, "unwrap", "", "`ENVELOPE` to use as the mapping's unwrap setting: connect, debezium or debezium-flat")
	c.Flags().StringVar(&f.registry, "registry", "", "`URL` of the schema registry; cannot be used with --sink")
	c.Flags().BoolVar(&f.sql, "sql", false, "print only the CREATE TABLE statement")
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
		return usageError{fmt.Errorf("invalid --dialect %q: expected postgres, mysql, sqlite or clickhouse", f.options.Dialect)}
	}
	if f.options.Dialect == "clickhouse" && f.options.Each != "" {
		return usageError{errors.New("--each cannot be used with --dialect clickhouse, because that sink writes one row per record")}
	}
	if c.Flags().Changed("table") && f.options.Dialect == "" {
		return usageError{errors.New("--table requires --dialect")}
	}
	if err := f.parseRegistry(); err != nil {
		return usageError{err}
	}
	file := new(config.File)
	if f.sink != "" || c.Flags().Changed("config") {
		var err error
		if file, err = dryrun.LoadUnfinished(f.path, p.kinds()); err != nil {
			return configError(f.path, err)
		}
		if err := wantSink("--sink", file, f.sink); err != nil {
			return err
		}
	}
	trial := p.trial(c, &f.mappingFlags, file, defaultSample)
	if f.sink == "" && trial.Template == nil {
		return usageError{errors.New("no records to sample: provide them on stdin, or use --sink NAME to read them from the log")}
	}
	f.options.Kinds = builtInKinds()
	found, failure := dryrun.Infer(c.Context(), trial, f.options)
	if found == nil {
		return failure
	}
	text := found.TOML
	if f.sql {
		if text = found.SQL; text == "" && failure == nil {
			return usageError{errors.New("--sql requires an SQL sink or --dialect")}
		}
		for _, doubt := range found.Doubts() {
			trial.Warn(doubt)
		}
	}
	return errors.Join(failure, f.output.write(p.out, found, "%s", text))
}
