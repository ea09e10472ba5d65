package scaffold

import (
	"context"
	"slices"
	"strings"
	"time"

	"forebay/internal/base/kafkacheck"
	"forebay/internal/base/preflight"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// listTimeout bounds the search for the other topics of a connector.
const listTimeout = 5 * time.Second

// warnOfDebezium warns if records that will be read as plain JSON appear to come from Debezium. It
// does not change the form, because a wrong guess would replace and delete rows by key.
func (p *plan) warnOfDebezium(ctx context.Context) error {
	if p.content.form != JSON || p.content.isOutbox() {
		return nil
	}
	program, err := mapping.Compile(sinks.Mapping{Fields: "json"})
	if err != nil {
		return err
	}
	var rows sinks.Rows
	for i := range p.records {
		_, _ = sinks.ApplyAll(ctx, program, &p.records[i], &rows) // the step try reports refused records
	}
	for _, notice := range program.Notices() {
		p.warn("%s. To generate a configuration for such events, pass --records %s or --records %s", notice, DebeziumFlat, Debezium)
	}
	if len(program.Notices()) == 0 {
		p.warnOfConnectorTopics(ctx)
	}
	return nil
}

// warnOfConnectorTopics ignores connection errors, which the step sample has reported.
func (p *plan) warnOfConnectorTopics(ctx context.Context) {
	isNamedLikeTable := func(topic string) bool { return strings.Count(topic, ".") >= 2 } // PREFIX.SCHEMA.TABLE
	if !slices.ContainsFunc(p.topics, isNamedLikeTable) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	k := p.source.KafkaSources()[0].Kafka
	brokers := kafkacheck.Config{Brokers: k.Brokers, ClientID: k.ClientID, TLS: k.TLS, SASL: k.SASL}
	kafkacheck.Run(ctx, brokers, func(preflight.Result) {}, func(cluster *kafkacheck.Cluster) {
		defer cancel() // the checks of the other brokers are not needed
		for _, warning := range cluster.DebeziumTables(ctx, p.topics) {
			p.warn("%s. To generate a configuration that decodes them, pass --records %s", warning, DebeziumFlat)
		}
	})
}
