package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/sinks"
)

// foreignWords maps keys of Kafka's clients, Kafka Connect, Spark and log shippers to advice. The
// keys are in their plain form.
var foreignWords = []struct{ words, advice string }{
	{"bootstrapservers bootstrapserver kafkabootstrapservers metadatabrokerlist brokerlist seedbrokers servers addresses hosts", `set brokers = ["host:9092"] in [receiver.kafka]`},
	{"zookeeperconnect zookeeper zkquorum", `Forebay connects only to the brokers, not to ZooKeeper: set brokers = ["host:9092"] in [receiver.kafka]`},
	{"groupid consumergroup kafkagroupid", `set group = "name" in [receiver.kafka]`},
	{"topic subscribe topicnames", `set topics = ["name"] in [receiver.kafka]`},
	{"topicsregex topicpattern topicspattern subscribepattern", `set topicsPattern = "orders-.*" in [receiver.kafka]`},
	{"autooffsetreset startingoffsets startfromoldest", "set startFrom (for the first start) and offsetOutOfRange in [receiver.kafka]"},
	{"enableautocommit autocommitintervalms", "remove it, because Forebay commits an offset as soon as the record is in its log"},
	{"sessiontimeoutms", `set sessionTimeout = "30s" in [receiver.kafka]`},
	{"securityprotocol", "add [receiver.kafka.tls] for SSL, [receiver.kafka.sasl] for SASL_PLAINTEXT, or both for SASL_SSL"},
	{"saslmechanism saslmechanisms saslusername saslpassword sasljaasconfig jaasconfig username", "set mechanism, user and password in [receiver.kafka.sasl]"},
	{"ssl sslcalocation sslcafile cafile sslcertificatelocation sslkeylocation ssltruststorelocation sslkeystorelocation", "set ca, cert and key in [receiver.kafka.tls] to the paths of PEM files"},
	{"keydeserializer valuedeserializer keyconverter valueconverter", "remove it, because Forebay treats records as bytes, and each sink's encoding or mapping determines how they are written"},
	{"maxpollrecords maxoffsetspertrigger flushsize", "set maxRecords in [batch] to limit the batch size, or maxRate in [receiver] to limit the records per second"},
	{"batchinterval batchduration flushinterval rotateintervalms", `set interval = "5s" in [batch]`},
	{"connectorclass", "import the settings of Kafka Connect with `forebay init --from-connect FILE`"},
	{"kafka consumer source sources input inputs", "configure the source of the records in [receiver.kafka]"},
}

// foreignSinkWords are other tools' keys for a destination, in their plain form.
const foreignSinkWords = "sink output outputs"

// plain removes case and separators from a key, because tools disagree about those.
func plain(key string) string {
	return strings.NewReplacer("_", "", "-", "", ".", "").Replace(strings.ToLower(key))
}

// foreignAdvice says what to write instead of another tool's key. It returns "" for any other key.
// TOML reads group.id = "a" as a table named group. So keys inside the value count as part of the
// name.
func (l kindList) foreignAdvice(name string, value any) string {
	if table, ok := value.(map[string]any); ok {
		for _, inner := range slices.Sorted(maps.Keys(table)) {
			if advice := l.foreignAdvice(name+"."+inner, table[inner]); advice != "" {
				return advice
			}
		}
	}
	word := plain(name)
	if slices.Contains(strings.Fields(foreignSinkWords), word) {
		return "configure each destination in a table such as " + l.tables("sinks.NAME", "or")
	}
	for _, f := range foreignWords {
		if slices.Contains(strings.Fields(f.words), word) {
			return f.advice
		}
	}
	return ""
}

// advice says what to write instead of an unknown key. The text begins with "; ".
func (l kindList) advice(table, name string, value any, known []string) string {
	for _, candidate := range known {
		if plain(candidate) == plain(name) || plain(candidate) == plain(name)+"s" {
			return "; did you mean " + candidate + "?"
		}
	}
	ofSink := slices.Contains(known, "backoff") && slices.Contains(known, l[0].Name)
	if ofSink && slices.Contains([]string{"type", "kind", "driver", "connector"}, plain(name)) {
		return "; " + l.kindAdvice(table, value)
	}
	if at := slices.IndexFunc(l, func(k sinks.Kind) bool { return slices.Contains(k.Aliases, plain(name)) }); ofSink && at >= 0 {
		return fmt.Sprintf("; did you mean [%s.%s]?", table, l[at].Name)
	}
	if slices.Contains(known, "dir") && slices.Contains([]string{"path", "directory", "folder"}, plain(name)) {
		return "; did you mean dir?"
	}
	if words := l.foreignAdvice(name, value); words != "" {
		return "; " + words
	}
	if tables := l.tablesWith(name, table, value); len(tables) > 0 {
		return "; " + strings.Join(tables, " or ")
	}
	return suggestion(name, known)
}

// kindAdvice answers a key such as type = "file" in the table of a sink.
func (l kindList) kindAdvice(sink string, value any) string {
	typed, _ := value.(string)
	typed = strings.ToLower(typed)
	for _, kind := range l {
		if kind.Name == typed || slices.Contains(kind.Aliases, typed) {
			return fmt.Sprintf("a sink's kind is selected by a table: replace this line with [%s.%s], followed by the keys of that kind", sink, kind.Name)
		}
	}
	return "a sink's kind is selected by a table, and this version supports " + l.tables(sink, "and")
}

// tablesWith names the other tables that have a key, as in "set dir in [sinks.a.file]".
func (l kindList) tablesWith(name, from string, value any) []string {
	names := []string{plain(name)}
	if table, ok := value.(map[string]any); ok { // such as client.id
		for inner := range table {
			names = append(names, plain(name+inner))
		}
	}
	sink := "sinks.NAME"
	if parts := strings.Split(from, "."); len(parts) > 1 && parts[0] == "sinks" {
		sink = "sinks." + parts[1]
	}
	var tables []string
	for _, f := range knownFields(l, sink) {
		if strings.HasPrefix(f.table, "receivers.") && f.table != "receivers.NAME.http" {
			continue // the short form has the same key
		}
		if f.table != "" && slices.Contains(names, plain(f.key)) {
			tables = append(tables, fmt.Sprintf("set %s in [%s]", f.key, f.table))
		}
	}
	return tables
}
