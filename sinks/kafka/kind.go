package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/internal/base/kafkaauth"
	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/rest"
)

// Kind describes the Kafka sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:              "kafka",
		Guarantee:         sinks.ExactlyOnce,
		TakesRuns:         true,
		OmitsEmptyBatches: true,
		TypedRows:         true,
		Defaults:          func() sinks.Settings { return defaults() },
		Example:           example,
	}
}

const example = `[sinks.clean]
topics = ["events"]  # without this key, the sink receives every topic

[sinks.clean.mapping]
when    = 'value != nil'
columns = [{ name = "key", value = 'split(value, "|")[0]' }]

[sinks.clean.kafka]
brokers       = ["localhost:9092"]
topic         = "clean"
partition     = "key"  # key (hash it like the Java producer) or keep (the source partition)
originHeaders = false  # add headers with each record's source topic, partition and offset
create        = false  # create topics that do not exist
# like        = "source"  # copy the source's partition count, cleanup policy and retention
`

// The values of Settings.Partition.
const (
	byKey = "key"
	keep  = "keep"
)

// Settings is the table [sinks.NAME.kafka].
type Settings struct {
	Brokers []string `toml:"brokers"`
	// Topic gets the records for which the mapping names no topic. The marks are offsets of its
	// first partition.
	Topic string `toml:"topic"`
	// Partition is "key" or "keep". It places the records for which the mapping names no
	// partition.
	Partition string `toml:"partition"`
	// OriginHeaders adds a record's topic, partition and offset as headers.
	OriginHeaders bool `toml:"originHeaders"`
	// Create makes missing topics with Partitions, Replicas and TopicConfig. A count of 0 leaves
	// the choice to the brokers.
	Create      bool              `toml:"create"`
	Partitions  int               `toml:"partitions"`
	Replicas    int               `toml:"replicas"`
	TopicConfig map[string]string `toml:"topicConfig"`
	// Like is "source" if a topic that the sink makes gets the partitions, cleanup policy and
	// retention of its source. Partitions and TopicConfig win over those.
	Like string `toml:"like,omitempty" since:"0.4"`
	// Group is the prefix of each lane's group and transactional id. "" means "forebay-" and the
	// topic.
	Group string `toml:"group"`
	// TransactionTimeout is the first time-out. The sink raises it for batches that take longer.
	TransactionTimeout setting.Duration   `toml:"transactionTimeout"`
	Compression        string             `toml:"compression"`
	ClientID           string             `toml:"clientID"`
	TLS                *setting.ClientTLS `toml:"tls"`
	SASL               *setting.SASL      `toml:"sasl"`
}

func defaults() *Settings {
	return &Settings{
		Partition: byKey, TransactionTimeout: setting.Duration(time.Minute),
		Compression: "snappy", ClientID: "forebay",
	}
}

// maxName bounds the group and the client id, in bytes.
const maxName = 255

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	rest.Forbid(setup, report)
	if len(s.Brokers) == 0 {
		report("brokers", `%v, such as ["localhost:9092"]`, setting.ErrRequired)
	}
	for _, broker := range s.Brokers {
		host, port, err := net.SplitHostPort(broker)
		if n, _ := strconv.Atoi(port); err != nil || host == "" || n < 1 || n > math.MaxUint16 {
			report("brokers", `%q is not a valid broker address: expected a host and port, such as "localhost:9092"`, broker)
		}
	}
	setting.Required(report, "topic", s.Topic, `"clean"`)
	if s.Topic != "" && !validTopic(s.Topic) {
		report("topic", `%q is not a valid topic name: %s. To compute the topic with an expression, add a column "topic" to the mapping`, s.Topic, topicRule)
	}
	setting.OneOf(report, "partition", s.Partition, byKey, keep)
	setting.OneOf(report, "compression", s.Compression, "none", "gzip", "snappy", "lz4", "zstd")
	setting.Within(report, "transactionTimeout", s.TransactionTimeout,
		setting.Duration(time.Second), setting.Duration(maxTransactionTimeout), "1s", "24h")
	if len(s.Group) > maxName {
		report("group", "is longer than %d bytes", maxName)
	}
	if len(s.ClientID) > maxName {
		report("clientID", "is longer than %d bytes", maxName)
	}
	s.TLS.Validate(report.Under("tls"))
	s.SASL.Validate(report.Under("sasl"))
	s.validateCreation(setup, report)
	s.validateLoop(setup, report)
}

func (s *Settings) validateCreation(setup sinks.Setup, report setting.Report) {
	const least = "0 (the brokers' default)"
	setting.Within(report, "partitions", s.Partitions, 0, 1_000_000, least, "1000000")
	setting.Within(report, "replicas", s.Replicas, 0, math.MaxInt16, least, "32767")
	needsCreate := func(key string, given bool) {
		if given && !s.Create {
			report(key, "requires create = true")
		}
	}
	needsCreate("partitions", s.Partitions != 0)
	needsCreate("replicas", s.Replicas != 0)
	needsCreate("topicConfig", len(s.TopicConfig) > 0)
	if s.Like == "" {
		return
	}
	needsCreate("like", true)
	setting.OneOf(report, "like", s.Like, "source")
	if setup.OnlyPosts {
		report("like", "cannot be used, because the sink receives only records sent over HTTP, which have no Kafka topic to copy settings from: "+
			"set partitions and topicConfig instead")
	}
}

// validateLoop reports the loops that the configuration shows. Sink.checkLoop finds the rest.
func (s *Settings) validateLoop(setup sinks.Setup, report setting.Report) {
	ours := addresses(s.Brokers)
	shared := func(address string) bool { return slices.Contains(ours, address) }
	if !slices.ContainsFunc(addresses(setup.Brokers), shared) {
		return
	}
	const loop = "every record would be consumed again in an endless loop"
	if slices.Contains(setup.Topics, s.Topic) {
		report("topic", "%q is also listed in %s.topics on the same brokers, so %s. Write to a different topic", s.Topic, setup.Table, loop)
	}
	for _, column := range setup.Mapping.Columns {
		source := strings.TrimSpace(column.Value)
		quotes := func(topic string) bool { return source == `"`+topic+`"` || source == `'`+topic+`'` }
		if column.Name == "topic" && (source == "topic" || slices.ContainsFunc(setup.Topics, quotes)) {
			report("topic", `the mapping's column "topic" returns a topic that is listed in %s.topics on the same brokers, so %s. `+
				`Use a different topic name, such as topic + ".clean"`, setup.Table, loop)
		}
	}
}

// TopicsOn implements [sinks.TopicSettings]. It includes the mapping's topic only if that is a
// string literal.
func (s *Settings) TopicsOn(brokers []string, mapping *sinks.Mapping) []string {
	ours := addresses(s.Brokers)
	if !slices.ContainsFunc(addresses(brokers), func(address string) bool { return slices.Contains(ours, address) }) {
		return nil
	}
	topics := []string{s.Topic}
	if mapping == nil {
		return topics
	}
	for _, column := range mapping.Columns {
		source := strings.TrimSpace(column.Value)
		if name := strings.Trim(source, `"'`); column.Name == "topic" && len(name) == len(source)-2 && validTopic(name) {
			topics = append(topics, name)
		}
	}
	return topics
}

// addresses returns the brokers in a form that does not depend on order and spelling.
func addresses(brokers []string) []string {
	var all []string
	for _, broker := range brokers {
		broker = strings.ToLower(broker)
		if port, ok := strings.CutPrefix(broker, "127.0.0.1:"); ok {
			broker = "localhost:" + port
		}
		all = append(all, broker)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "topic", Shared: true} }

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (destination string, err error) {
	if len(s.Brokers) > 0 && s.Topic != "" {
		destination = s.destination()
	}
	_, err = newBuilder(s, env.Mapper)
	if _, failed := s.TLS.Load(); failed != nil {
		err = errors.Join(err, &sinks.SettingError{Key: "tls", Err: failed})
	}
	if failed := kafkaauth.Check(s.SASL); failed != nil {
		err = errors.Join(err, &sinks.SettingError{Key: "sasl", Err: failed})
	}
	return destination, err
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	sink, err := newSink(s, env)
	if err != nil {
		return nil, err
	}
	return sink, nil
}

// destination names the groups, because two sinks with different groups may share a topic.
func (s *Settings) destination() string {
	return "kafka://" + strings.Join(addresses(s.Brokers), ",") + "/" + s.groupPrefix()
}

func (s *Settings) groupPrefix() string { return cmp.Or(s.Group, "forebay-"+s.Topic) }

// groupOf names a lane's group and transactional id. No name of a topic has a colon.
func (s *Settings) groupOf(lane uint32) string { return fmt.Sprintf("%s:%d", s.groupPrefix(), lane) }
