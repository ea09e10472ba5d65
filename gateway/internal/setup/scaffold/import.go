package scaffold

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/connect"
	"forebay/gateway/internal/setup/tomldoc"
	"forebay/gateway/internal/setup/validate"
)

// manySinks is the number of sinks above which their metrics should be compact.
const manySinks = 100

// Imported says what [Import] has made of each connector. It has no files if none was imported.
type Imported struct {
	Connectors []connect.Report `json:"connectors"`
	Written
}

// Import makes the files for the connectors of Kafka Connect that can be translated. After an error there are none.
func Import(ctx context.Context, o Options) (*Imported, error) {
	l, err := newLayout(o)
	if err != nil {
		return nil, err
	}
	request, err := l.importRequest(ctx)
	if err != nil {
		return nil, err
	}
	if err := l.checkRoom(l.files(func(node) tomldoc.Document { return nil }, nil)); err != nil {
		return nil, err
	}
	if err := l.stage(); err != nil {
		return nil, err
	}
	defer os.RemoveAll(l.staging)
	draft, reports, err := connect.Translate(ctx, request)
	if err != nil || len(draft.Document) == 0 {
		return &Imported{Connectors: reports}, err
	}
	if l.nodes[0].remote && slices.ContainsFunc(draft.Document, func(t tomldoc.Table) bool { return strings.HasSuffix(t.Name, ".sqlite") }) {
		return nil, usage("nodes on different machines cannot share an SQLite file: omit --nodes, or the connectors that write to SQLite")
	}
	files := l.files(func(n node) tomldoc.Document { return l.withNode(n, draft) }, secretsOf(draft))
	if err := createAll(l.dir, files); err != nil {
		return nil, err
	}
	return &Imported{Connectors: reports, Written: l.written(files)}, nil
}

func (l *layout) importRequest(ctx context.Context) (request connect.Options, err error) {
	if l.Topic+l.TopicPattern+l.To+l.Table+l.Format+l.Group+l.Registry+string(l.Records) != "" {
		return request, usage("--from-connect takes the topics, groups, formats and destinations from the connectors, " +
			"so it cannot be combined with --topic, --topic-pattern, --to, --table, --format, --records, --group or --registry")
	}
	request = connect.Options{Brokers: l.Brokers, TLS: l.KafkaTLS, CA: l.KafkaCA, SASL: l.sasl(), IgnoredSettings: l.IgnoredSettings, Load: l.loadImport}
	if l.ConnectWorker != "" {
		if request.Worker, err = connect.ReadWorker(l.ConnectWorker); err != nil {
			return request, err
		}
	}
	request.Connectors, err = connect.Read(ctx, l.FromConnect)
	return request, err
}

func (l *layout) withNode(n node, draft connect.Draft) tomldoc.Document {
	head := l.head(n)
	isSink := func(t tomldoc.Table) bool {
		return strings.HasPrefix(t.Name, "sinks.") && strings.Count(t.Name, ".") == 1
	}
	if len(slices.DeleteFunc(slices.Clone(draft.Document), func(t tomldoc.Table) bool { return !isSink(t) })) > manySinks {
		head[0].Add(tomldoc.Text("sinkSeries", "compact").Because("keeps /metrics small with many sinks"))
	}
	return slices.Concat(head, tomldoc.Document{auditTable()}, draft.Document)
}

func secretsOf(draft connect.Draft) (files []file) {
	for _, name := range slices.Sorted(maps.Keys(draft.Secrets)) {
		files = append(files, secret(name, draft.Secrets[name]))
	}
	return files
}

// anyReference also matches a reference without its colon, as the configuration does.
var anyReference = regexp.MustCompile(`\$\{(env|file):?([^}]*)\}`)

// loadImport accepts a draft that refers to variables which only the node's environment will have.
func (l *layout) loadImport(draft connect.Draft) (*config.File, error) {
	files := l.filesOf(l.nodes[0], l.withNode(l.nodes[0], draft), secretsOf(draft))
	imported := draft.Document.Bytes()
	files[0].data = anyReference.ReplaceAllFunc(files[0].data, func(text []byte) []byte {
		parts := anyReference.FindStringSubmatch(string(text))
		isFile, name := parts[1] == "file", parts[2]
		switch _, isSet := os.LookupEnv(name); {
		case isFile && draft.Secrets[name] == "" && bytes.Contains(imported, text):
			return []byte("${FILE}") // invalid, so that no setting can send a local file to a destination
		case !isFile && !isSet:
			return []byte(cmp.Or(draft.StandIns[name], "unset"))
		}
		return text
	})
	path, err := l.writeDraft(files)
	if err != nil {
		return nil, err
	}
	return validate.Load(path, l.Kinds)
}
