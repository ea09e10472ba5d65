package topicinfo

import (
	"forebay/gateway/internal/config"
	"forebay/internal/base/kafkaauth"
	"forebay/receiver"
)

// KafkaReader returns the settings with which a command looks at a receiver's Kafka cluster,
// outside of any node.
func KafkaReader(from config.Source) receiver.Config {
	k := from.Kafka
	settings := receiver.Config{
		Prefix: from.Prefix(), KeyPrefix: from.Key("kafka"), Brokers: k.Brokers, Group: k.Group, Topics: k.Topics,
		ClientID: k.ClientID, IsolationLevel: k.IsolationLevel,
		CurrentTLS: kafkaauth.RenewingTLS(func() *config.ClientTLS { return k.TLS }),
		Login:      kafkaauth.NewLogin(func() *config.SASL { return k.SASL }),
	}
	if k.TopicsPattern != "" {
		settings.Pattern = k.Matcher()
	}
	return settings
}
