package scaffold

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/internal/base/dirs"
)

// KafkaPassword is the variable from which the configuration takes the password of KafkaUser.
const KafkaPassword = "KAFKA_PASSWORD"

// Options are the flags of `forebay init`. Path is required. [Write] also requires Brokers, To, and either Topic or
// TopicPattern, and [Import] requires FromConnect.
type Options struct {
	Brokers []string
	Topic   string
	// TopicPattern is a regular expression that selects topics by their whole names.
	TopicPattern string
	// To is the destination: a URL, or the path of a directory.
	To string
	// Path is the configuration to write. All other files go beside it.
	Path string
	// Nodes lists the nodes of a cluster as [ID=]HOST[:PORT], or has only their number.
	Nodes []string

	// FromConnect lists files, directories and URLs with connectors. ConnectWorker is the file of their worker.
	FromConnect   []string
	ConnectWorker string
	// IgnoredSettings lists settings of the connectors and the worker that the import treats as unset.
	IgnoredSettings []string

	// Records is the form of the records. "" looks at the topic.
	Records Form
	// Table, Format, Group and DataDir replace what Write would choose.
	Table, Format, Group, DataDir string
	// Registry is the URL of a schema registry. Subject has no effect, and is accepted for
	// existing scripts.
	Registry, Subject string

	// KafkaTLS turns TLS on, and so does KafkaCA. KafkaUser turns SASL on.
	KafkaTLS                           bool
	KafkaCA, KafkaUser, KafkaMechanism string

	// Kinds must contain all built-in kinds of sink. They supply the recommended settings, and
	// validate the drafts.
	Kinds config.Kinds
}

// ErrUsage marks an error in the options.
var ErrUsage = errors.New("invalid options")

type usageError struct{ error }

func (usageError) Is(target error) bool { return target == ErrUsage }

func usage(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// newPlan checks the options, and derives the names.
func newPlan(o Options) (p *plan, err error) {
	p = &plan{name: o.sinkName()}
	// A group that an earlier gateway has used would make this one begin at its offsets.
	p.group = cmp.Or(o.Group, "forebay-"+p.name+"-"+strings.ToLower(rand.Text()[:4]))
	if o.Records != "" && !slices.Contains(Forms, o.Records) {
		return nil, usage("invalid --records %q: expected one of %v", o.Records, Forms)
	}
	if p.to, err = parseDestination(o.To, p.name); err != nil {
		return nil, err
	}
	if p.registry, err = parseRegistry(o.Registry); err != nil {
		return nil, err
	}
	if p.layout, err = newLayout(o); err != nil {
		return nil, err
	}
	return p, p.checkCombination()
}

func (p *plan) checkCombination() error {
	switch {
	case p.Topic != "" && p.TopicPattern != "":
		return usage("specify either --topic or --topic-pattern, but not both")
	case p.Table != "" && !p.to.hasTables():
		return usage("--table applies only when --to is a database or an Iceberg catalog")
	case p.Format != "" && p.to.hasTables():
		return usage("--format applies only when --to is a directory or a bucket")
	case !slices.Contains([]string{"", formatLines, formatParquet, formatAvro}, p.Format):
		return usage("invalid --format %q: expected %s, %s or %s", p.Format, formatLines, formatParquet, formatAvro)
	case p.Registry == "" && (p.Subject != "" || p.Records == Registry):
		return usage("records that use a schema registry require --registry URL")
	case p.ConnectWorker != "":
		return usage("--connect-worker requires --from-connect")
	case p.to.kind == "sqlite" && p.nodes[0].remote:
		return usage("nodes on different machines cannot share an SQLite file: specify a database server in --to")
	}
	for _, n := range p.nodes {
		if p.to.kind == "file" && dirs.Contains(p.to.path, n.dataDir) {
			return usage("--to %s would also contain the data directory %s: give the sink its own directory", p.to.path, n.dataDir)
		}
	}
	return nil
}

// sinkName follows the table or the topic. If there are many of both, it follows the start of the pattern.
func (o Options) sinkName() string {
	if hasOneTable := o.Table != "" && !strings.Contains(o.Table, "{"); hasOneTable || o.TopicPattern == "" {
		return identifier(cmp.Or(o.Table, o.Topic))
	}
	var prefix string
	if pattern, err := regexp.Compile(strings.TrimPrefix(o.TopicPattern, "^")); err == nil { // loading the draft reports an error
		prefix, _ = pattern.LiteralPrefix()
	}
	return identifier(cmp.Or(strings.Trim(prefix, "._-"), "topics"))
}

// maxIdentifier leaves room within the 63 bytes of PostgreSQL.
const maxIdentifier = 48

var (
	notInIdentifier = regexp.MustCompile(`[^a-z0-9_]+`)
	badBeginning    = regexp.MustCompile(`^([^a-z]|forebay_|sqlite_|pg_|$)`)
)

// identifier makes a name that suits a sink and a table. It keeps the whole of a topic's name,
// because the last part of Debezium's topics is the name of the source table.
func identifier(topic string) string {
	name := notInIdentifier.ReplaceAllString(strings.ToLower(topic), "_")
	if badBeginning.MatchString(name) {
		name = "kafka_" + name
	}
	return name[:min(len(name), maxIdentifier)]
}
