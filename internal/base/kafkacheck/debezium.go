package kafkacheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DebeziumTables finds the topics that appear to be tables of a Debezium connector, because Kafka
// also has that connector's heartbeat or schema history topic. It returns a warning for each, by
// topic. The result is only a hint, so it is empty if Kafka does not list its topics in time.
func (c *Cluster) DebeziumTables(ctx context.Context, topics []string) map[string]string {
	if !slices.ContainsFunc(topics, func(name string) bool { return strings.Count(name, ".") >= 2 }) {
		return nil
	}
	all, _ := c.describe(ctx, kmsg.NewPtrMetadataRequest())
	return tablesAmong(topics, Names(all))
}

func tablesAmong(topics, all []string) map[string]string {
	warnings := map[string]string{}
	for _, sibling := range all {
		prefix, found := connectorPrefix(sibling)
		if !found {
			continue
		}
		for _, topic := range topics {
			if table, below := strings.CutPrefix(topic, prefix+"."); below && strings.Contains(table, ".") {
				warnings[topic] = fmt.Sprintf("topic %q appears to contain Debezium events, because Kafka also has the topic %q. "+
					"If the events are read as plain JSON, their decimals are stored as base64 text, and their dates and times as bare numbers", topic, sibling)
			}
		}
	}
	return warnings
}

// connectorPrefix returns the topic.prefix in the name of a connector's own topic. The heartbeat
// topic has a default name, and the names of the schema history are conventions.
func connectorPrefix(topic string) (prefix string, found bool) {
	for _, word := range []string{"__debezium-heartbeat", "schemahistory", "schema-history", "schema-changes", "dbhistory"} {
		if prefix, found = strings.CutPrefix(topic, word+"."); found {
			return prefix, true
		}
		if prefix, found = strings.CutSuffix(topic, "."+word); found {
			return prefix, true
		}
	}
	return "", false
}
