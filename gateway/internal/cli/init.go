package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/setup/scaffold"
	"forebay/internal/base/hint"
)

func (p *program) initCommand() *cobra.Command {
	var (
		o      scaffold.Options
		output textOutput
	)
	c := &cobra.Command{
		Use:   "init --brokers HOST:PORT --topic TOPIC --to URL",
		Short: "Write a configuration that delivers a topic to a database, a directory or a bucket",
		Long: `Writes a configuration that delivers a topic. It reads the newest records to tell
JSON, Debezium, a schema registry and raw values apart, and tries the sink on
them. It joins no group, touches no destination and replaces no file.

--to takes one of these:

  postgres://USER:PASSWORD@HOST/DATABASE
  mysql://USER:PASSWORD@HOST/DATABASE
  sqlite:FILE
  DIRECTORY
  s3://BUCKET/PREFIX?endpoint=URL&region=REGION
  gs://BUCKET/PREFIX
  abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/PREFIX

A password goes into a file of its own, beside the configuration. A reference in
its place, such as ${env:DB_PASSWORD}, stays a reference.

With --nodes, each node gets a folder with its configuration and certificates.`,
		Example: `  forebay init --brokers localhost:9092 --topic orders --to postgres://forebay@db/shop
  forebay init --brokers localhost:9092 --topic clicks --to s3://lake/clicks --nodes gw1,gw2,gw3`,
		Args: func(c *cobra.Command, args []string) error {
			// The arguments are not quoted, because one may be a URL with a password.
			if len(args) > 0 || len(o.Brokers) == 0 || o.Topic == "" || o.To == "" {
				return wrongArguments(c, "--brokers, --topic and --to, and no arguments")
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error {
			result, err := scaffold.Write(c.Context(), o)
			if errors.Is(err, scaffold.ErrUsage) {
				return usageError{err}
			}
			if err != nil {
				return err
			}
			if !output.json {
				for _, warning := range result.Warnings {
					fmt.Fprintln(p.err, "forebay: warning: "+warning)
				}
			}
			return output.write(p.out, result, "%s\n%s", initSummary(o.Topic, result), initSteps(result))
		},
	}
	initFlags(c, &o)
	output.register(c)
	return c
}

func initFlags(c *cobra.Command, o *scaffold.Options) {
	var forms []string
	for _, form := range scaffold.Forms {
		forms = append(forms, string(form))
	}
	f := c.Flags()
	f.StringSliceVar(&o.Brokers, "brokers", nil, "Kafka's `HOST:PORT`, or several with commas")
	f.StringVar(&o.Topic, "topic", "", "the `TOPIC` to read")
	f.StringVar(&o.To, "to", "", "the destination, a `URL` or a directory")
	f.StringVarP(&o.Path, "config", "c", "forebay.toml", "the `FILE` to write")
	f.StringSliceVar(&o.Nodes, "nodes", nil, "the 3 or 5 `HOSTS` of a cluster, each as [ID=]HOST[:PORT]; or 3 for this machine")
	f.StringVar((*string)(&o.Records), "records", "", "the `FORM` of the records, in place of a look: "+strings.Join(forms, ", "))
	f.StringVar(&o.Table, "table", "", "the `TABLE`; by default it is named after the topic")
	f.StringVar(&o.Format, "format", "", "the `FORMAT` of files: jsonl (for a directory) or parquet (for a bucket)")
	f.StringVar(&o.Group, "group", "", "the consumer `GROUP`, whose offsets the gateway begins at; by default a new one")
	f.StringVar(&o.DataDir, "data-dir", "", "the `DIRECTORY` of the log")
	f.StringVar(&o.Registry, "registry", "", "the `URL` of a schema registry")
	f.StringVar(&o.Subject, "subject", "", "has no effect, because each record names its own schema")
	_ = f.MarkHidden("subject")
	f.BoolVar(&o.KafkaTLS, "kafka-tls", false, "connect to Kafka with TLS")
	f.StringVar(&o.KafkaCA, "kafka-ca", "", "connect with TLS, and trust the authority in this PEM `FILE`")
	f.StringVar(&o.KafkaUser, "kafka-user", "", "log in as `USER`, with the password in "+scaffold.KafkaPassword)
	f.StringVar(&o.KafkaMechanism, "kafka-mechanism", "", "the SASL `MECHANISM`: PLAIN, SCRAM-SHA-256, or by default SCRAM-SHA-512")
	_ = c.RegisterFlagCompletionFunc("records", cobra.FixedCompletions(forms, cobra.ShellCompDirectiveNoFileComp))
	_ = c.RegisterFlagCompletionFunc("format", cobra.FixedCompletions([]string{"jsonl", "parquet"}, cobra.ShellCompDirectiveNoFileComp))
}

func initSummary(topic string, r *scaffold.Result) string {
	wrote := r.Files
	if len(r.Configurations) > 1 {
		wrote = nil
		for _, path := range r.Configurations {
			wrote = append(wrote, filepath.Dir(path)+"/")
		}
	}
	return fmt.Sprintf("Topic %s is read as %s (records tried: %d).\nSink %s writes %s.\nWrote %s.\n",
		topic, r.Records, r.Sampled, r.Sink, r.Destination, strings.Join(wrote, ", "))
}

// initSteps lists the commands to type next.
func initSteps(r *scaffold.Result) string {
	if r.Remote {
		return "Copy each folder's files into /etc/forebay on its node, for the user forebay to read.\n" +
			"Keep certs/ off the nodes: its key lets anybody join. Then, in /etc/forebay on each node:\n" +
			"  forebay validate --connect\n  systemctl start forebay\n  forebay operator peers --wait\n"
	}
	flag := func(path string) string {
		if path == "forebay.toml" {
			return ""
		}
		return " -c " + hint.Word(path)
	}
	first := flag(r.Configurations[0])
	steps := "Next:\n  forebay validate --connect" + first + "\n"
	for _, path := range r.Configurations {
		steps += "  forebay run" + flag(path) + "\n"
	}
	return steps + "  forebay audit --strict" + first + "   # in another terminal\n"
}
