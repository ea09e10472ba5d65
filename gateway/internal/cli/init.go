package cli

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/setup/scaffold"
	"forebay/internal/base/hint"
	"forebay/internal/base/preflight"
)

func (p *program) initCommand() *cobra.Command {
	var (
		o      = scaffold.Options{Kinds: builtInKinds()}
		output textOutput
	)
	c := &cobra.Command{
		Use:   "init {--brokers HOST:PORT --topic TOPIC --to URL | --from-connect SOURCE...}",
		Short: "Generate a configuration file for a topic, or from Kafka Connect",
		Long: `Generates a configuration file that delivers Kafka topics to a database, an
Iceberg catalog, a directory or a bucket. Use it to set up your first pipeline.
With --topic-pattern, each matching topic gets its own table or folder,
including the topics that are created later. If Debezium's events are copied
from PostgreSQL to PostgreSQL, or from MySQL to MySQL, the tables keep the names
that they have in the source.

The command samples the newest records to detect whether they contain
JSON, Debezium events, schema registry data or raw values, and tests the sink's
configuration against them. It does not join a consumer group, access the
destination or overwrite existing files.

--to accepts one of these forms:

  postgres://USER:PASSWORD@HOST/DATABASE
  mysql://USER:PASSWORD@HOST/DATABASE
  sqlite:FILE
  iceberg:https://CLIENT:SECRET@HOST/PATH?warehouse=NAME&namespace=NAME
  DIRECTORY
  s3://BUCKET/PREFIX?endpoint=URL&region=REGION
  gs://BUCKET/PREFIX
  abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/PREFIX

A password is saved in a separate file next to the configuration file. If you
specify a reference such as ${env:DB_PASSWORD} instead, the configuration keeps
that reference.

With --from-connect, the command translates the sink connectors of Kafka Connect
instead, and changes nothing in Connect. A SOURCE is the URL of a worker, a JSON,
YAML or properties file, or a directory of such files. If a file does not state
its connector's name, pass it as NAME=FILE, because the name determines the
consumer group. Every setting is translated, listed as irrelevant or as ignored
by its connector, or refused. A connector with a refused setting is left out, and
the exit code is then 1. If you can do without such a setting, name it in
--ignore-setting.

With --nodes, the command creates a directory for each node of a cluster, which
contains the node's configuration file and certificates.`,
		Example: `  # Deliver the topic orders to a PostgreSQL table
  forebay init --brokers localhost:9092 --topic orders --to postgres://forebay@db/shop

  # Copy each table that Debezium captures into the Iceberg namespace shop
  forebay init --brokers kafka:9092 --topic-pattern 'dbz\.shop\..+' --to 'iceberg:http://catalog:8181?namespace=shop'

  # Replace the sink connectors of a Kafka Connect cluster
  forebay init --from-connect http://connect:8083 --connect-worker connect-distributed.properties

  # Deliver the topic clicks to S3 from a three-node cluster
  forebay init --brokers kafka:9092 --topic clicks --to s3://lake/clicks --nodes gw1,gw2,gw3`,
		Args: func(c *cobra.Command, args []string) error {
			if len(o.FromConnect) > 0 {
				return nil
			}
			if o.ConnectWorker != "" {
				return wrongArguments(c, "--from-connect together with --connect-worker")
			}
			if len(o.IgnoredSettings) > 0 {
				return wrongArguments(c, "--from-connect together with --ignore-setting")
			}
			// The arguments are not quoted, because one may be a URL with a password.
			if len(args) > 0 || len(o.Brokers) == 0 || o.Topic+o.TopicPattern == "" || o.To == "" {
				return wrongArguments(c, "--brokers, --topic or --topic-pattern, and --to, and no arguments")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			if len(o.FromConnect) > 0 {
				o.FromConnect = append(o.FromConnect, args...)
				return p.importConnectors(c, o, output)
			}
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
			return output.write(p.out, result, "%s\n%s", initSummary(o, result), sinkSteps(result))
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
	f.StringSliceVar(&o.Brokers, "brokers", nil, "Kafka brokers, as a comma-separated list of `HOST:PORT`")
	f.StringVar(&o.Topic, "topic", "", "Kafka `TOPIC` to consume")
	f.StringVar(&o.TopicPattern, "topic-pattern", "", "consume all topics whose whole names match this `REGEX`, instead of --topic")
	f.StringVar(&o.To, "to", "", "destination, as a `URL` or a directory")
	f.StringArrayVar(&o.FromConnect, "from-connect", nil, "import the Kafka Connect connectors in this `SOURCE`, and in the arguments that follow it")
	f.StringVar(&o.ConnectWorker, "connect-worker", "", "`FILE` with the Connect worker's properties, environment variables, Compose service or KafkaConnect resource")
	f.StringArrayVar(&o.IgnoredSettings, "ignore-setting", nil, "import the connectors as if the setting `KEY` were not set (repeatable)")
	f.StringVarP(&o.Path, "config", "c", "forebay.toml", "configuration `FILE` to create")
	f.StringSliceVar(&o.Nodes, "nodes", nil, "the 3 or 5 `HOSTS` of a cluster, each as [ID=]HOST[:PORT], or 3 for a cluster on this machine")
	f.StringVar((*string)(&o.Records), "records", "", "`FORM` of the records, instead of detecting it: "+strings.Join(forms, ", "))
	f.StringVar(&o.Table, "table", "", "destination `TABLE`, which may contain placeholders such as {source.table} (default: named after the topic)")
	f.StringVar(&o.Format, "format", "", "file `FORMAT`: jsonl (default for a directory), parquet (default for a bucket) or avro")
	f.StringVar(&o.Group, "group", "", "consumer `GROUP` whose committed offsets the gateway starts from (default: a new group)")
	f.StringVar(&o.DataDir, "data-dir", "", "data `DIRECTORY` in which to store the log")
	f.StringVar(&o.Registry, "registry", "", "`URL` of the schema registry")
	f.StringVar(&o.Subject, "subject", "", "has no effect, because each record identifies its own schema")
	_ = f.MarkHidden("subject")
	f.BoolVar(&o.KafkaTLS, "kafka-tls", false, "connect to Kafka with TLS")
	f.StringVar(&o.KafkaCA, "kafka-ca", "", "connect to Kafka with TLS, and trust the certificate authority in this PEM `FILE`")
	f.StringVar(&o.KafkaUser, "kafka-user", "", "authenticate to Kafka as `USER`, with the password in "+scaffold.KafkaPassword)
	f.StringVar(&o.KafkaMechanism, "kafka-mechanism", "", "SASL `MECHANISM`: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512 (the default)")
	_ = c.RegisterFlagCompletionFunc("records", cobra.FixedCompletions(forms, cobra.ShellCompDirectiveNoFileComp))
	_ = c.RegisterFlagCompletionFunc("format", cobra.FixedCompletions([]string{"jsonl", "parquet", "avro"}, cobra.ShellCompDirectiveNoFileComp))
}

func initSummary(o scaffold.Options, r *scaffold.Result) string {
	topics := "Topic " + o.Topic
	if o.TopicPattern != "" {
		topics = fmt.Sprintf("The topics that match %s (now: %s)", o.TopicPattern, cmp.Or(preflight.List(r.Topics), "none found"))
	}
	var delay string
	if r.GatherTime > 0 {
		delay = fmt.Sprintf("It gathers records into large files, so they can take %v to appear. To see them sooner, reduce gather.time.\n", r.GatherTime)
	}
	return fmt.Sprintf("%s will be read as %s (records sampled: %d).\nSink %s will write %s.\n%sCreated %s.\n",
		topics, r.Records, r.Sampled, r.Sink, r.Destination, delay, createdFiles(r.Written))
}

func createdFiles(w scaffold.Written) string {
	if len(w.Configurations) == 1 {
		return nameList(w.Files)
	}
	var folders []string
	for _, path := range w.Configurations {
		folders = append(folders, filepath.Dir(path)+"/")
	}
	return strings.Join(folders, ", ")
}

const defineVariables = "If the configuration refers to variables with ${env:…}, define them in /etc/forebay/forebay.env."

// initSteps lists the commands to type next.
func initSteps(r scaffold.Written) string {
	if r.Remote {
		return "Copy the files in each node's directory to /etc/forebay on that node, and make them readable by the user forebay.\n" +
			"Do not copy certs/ to the nodes, because anyone who has its CA key can join the cluster.\n" + defineVariables + "\n" +
			"Then run these commands in /etc/forebay on each node:\n  forebay validate --connect\n  systemctl start forebay\n  forebay operator peers --wait\n"
	}
	first := configArgument(r.Configurations[0])
	steps := "Next:\n  forebay validate --connect" + first + "\n"
	for _, path := range r.Configurations {
		steps += "  forebay run" + configArgument(path) + "\n"
	}
	return steps + "  forebay audit --strict" + first + "   # in another terminal\n"
}

// sinkSteps adds the commands for a copy of a database to those of initSteps.
func sinkSteps(r *scaffold.Result) string {
	steps, config := initSteps(r.Written), configArgument(r.Configurations[0])
	if r.IsReplica {
		steps = "If the tables already exist, first run the SQL that this command prints:\n  forebay sinks prepare " + r.Sink + config + "\n" + steps
	}
	if r.Remote {
		config = "" // the audit runs on a node, in /etc/forebay
	}
	if r.HasSourceEngine {
		steps += "To compare the copy with its source database:\n  forebay audit --source DSN" + config + "\n"
	}
	return steps
}

func configArgument(path string) string {
	if path == "forebay.toml" {
		return ""
	}
	return " -c " + hint.Word(path)
}
