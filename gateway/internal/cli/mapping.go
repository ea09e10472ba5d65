package cli

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/dryrun"
	"forebay/internal/record"
)

const (
	// defaultNewest is how many records of the log are tried without --last.
	defaultNewest = 10
	// maxNewest bounds --last: the records are held in memory.
	maxNewest = 100_000
)

func (p *program) mappingCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "mapping",
		Short: "Test a sink's mapping, or infer its columns",
		Long: `A mapping is the part of a sink's configuration that filters records, transforms
them and splits them into columns. These commands help you write a mapping, and
test it before you deploy it. They deliver nothing and create nothing.`,
		Example: `  # Propose columns for a file of JSON records
  forebay mapping infer < orders.jsonl

  # Test a sink's mapping against the newest 100 records in the log
  forebay mapping test --sink orders --last 100`,
	}
	return group(c, p.mappingTestCommand(), p.mappingInferCommand())
}

// mappingFlags are the flags of mapping test, which mapping infer has too.
type mappingFlags struct {
	path, sink string
	last       int
	topic, key string
	headers    []string
	base64     bool
	output     textOutput
}

func (p *program) mappingTestCommand() *cobra.Command {
	var f mappingFlags
	c := &cobra.Command{
		Use:   "test --sink NAME",
		Short: "Show what a sink would write for sample records",
		Long: `Runs a sink's mapping on sample records and prints what the sink would write, or
why it would refuse a record. Use it to check a mapping before you reload the
configuration. Nothing is delivered or created, and the node can be running.

Each line of stdin is the value of one record. With --last N, the command uses
the sink's newest N records in the log instead. If stdin is neither a pipe nor a
file, it uses the newest 10. A mapping that decodes records queries its schema
registry.

Rows are written to stdout. Records that the sink would refuse or filter out are
reported on stderr. The exit code is 1 if a record is refused, or if there are
no records to test.`,
		Example: `  # Test the mapping on one record
  echo 'page37|5|1.5119122|-1' | forebay mapping test --sink popularity

  # Test it on the newest 100 records in the log
  forebay mapping test -c forebay.toml --sink popularity --last 100`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error { return p.testMapping(c, &f) },
	}
	f.register(c)
	return c
}

func (f *mappingFlags) register(c *cobra.Command) {
	configFlag(c, &f.path)
	f.output.register(c)
	c.Flags().StringVar(&f.sink, "sink", "", "`NAME` of the sink whose mapping to use")
	c.Flags().IntVar(&f.last, "last", 0, "use the newest `N` records in the log instead of stdin")
	c.Flags().StringVar(&f.topic, "topic", "", "`TOPIC` of the records (default for stdin: the sink's first topic)")
	c.Flags().StringVar(&f.key, "key", "", "`KEY` of the records from stdin (default nil)")
	c.Flags().StringArrayVar(&f.headers, "header", nil, "add a header to the records from stdin, as `KEY=VALUE`; can be repeated")
	c.Flags().BoolVar(&f.base64, "base64", false, "decode each line of stdin and --key from base64, for binary records")
}

func (f *mappingFlags) check(c *cobra.Command) error {
	given := c.Flags().Changed
	if given("last") && (f.last < 1 || f.last > maxNewest) {
		return usageError{fmt.Errorf("invalid --last %d: expected a number from 1 to %d", f.last, maxNewest)}
	}
	if given("last") && (given("key") || given("header")) {
		return usageError{errors.New("--key and --header cannot be used with --last, because they apply only to records from stdin")}
	}
	return nil
}

// wantSink fails if the file has no such sink. who is the flag or command that names it.
func wantSink(who string, file *config.File, name string) error {
	if _, ok := file.Sinks[name]; !ok {
		return usageError{fmt.Errorf("%s requires one of the sinks in %s: %s", who, file.Path(), strings.Join(slices.Sorted(maps.Keys(file.Sinks)), ", "))}
	}
	return nil
}

// trial says where the records come from. last is the default of --last.
func (p *program) trial(c *cobra.Command, f *mappingFlags, file *config.File, last int) dryrun.Config {
	given := c.Flags().Changed
	trial := dryrun.Config{
		File: file, Sink: f.sink, Stdin: p.in, Base64: f.base64,
		Last: cmp.Or(f.last, last), Topic: f.topic,
		Warn: func(warning string) { fmt.Fprintln(p.err, "forebay: warning: "+warning) },
		Rows: p.out, Notes: p.err, JSON: f.output.json,
	}
	if !given("last") && (given("key") || given("header") || piped(p.in)) {
		trial.Template = func() (record.Record, error) { return f.record(file, given("key")) }
	}
	return trial
}

func (p *program) testMapping(c *cobra.Command, f *mappingFlags) error {
	if err := f.check(c); err != nil {
		return err
	}
	file, err := p.loadConfig(f.path)
	if err != nil {
		return err
	}
	if err := wantSink("--sink", file, f.sink); err != nil {
		return err
	}
	n, err := dryrun.Run(c.Context(), p.trial(c, f, file, defaultNewest))
	if err != nil {
		return err
	}
	fmt.Fprintf(p.err, "%d would be written, %d filtered out, %d refused; nothing was delivered\n", n.Written, n.LeftOut, n.Refused)
	if n.Refused > 0 {
		return &exitError{code: exitFailure}
	}
	return nil
}

// record makes the template for the records from stdin. Each line supplies a value. The timestamp
// is the current time.
func (f *mappingFlags) record(file *config.File, hasKey bool) (record.Record, error) {
	rec := record.Record{Topic: f.topic, Timestamp: time.Now().UnixMilli()}
	if f.topic == "" {
		rec.Topic = file.ExampleTopic(f.sink)
	}
	if hasKey {
		rec.Key = []byte(f.key)
	}
	if hasKey && f.base64 {
		var err error
		if rec.Key, err = base64.StdEncoding.DecodeString(f.key); err != nil {
			return rec, usageError{fmt.Errorf("--key is not valid base64: %w", err)}
		}
	}
	for _, header := range f.headers {
		key, value, ok := strings.Cut(header, "=")
		if !ok {
			return rec, usageError{fmt.Errorf("invalid --header %q: expected KEY=VALUE", header)}
		}
		rec.Headers = append(rec.Headers, record.Header{Key: []byte(key), Value: []byte(value)})
	}
	return rec, nil
}

// piped tells whether stdin is a pipe or a file, and not a terminal or /dev/null.
func piped(in io.Reader) bool {
	f, ok := in.(*os.File)
	if !ok {
		return in != nil
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice == 0
}
