package whole

import (
	"testing"

	"forebay/bench/internal/orders"
	"forebay/internal/test/debezium"
	"forebay/internal/test/testserver"
	"forebay/sinks/registry/registrytest"
)

// An encoding is a format of the orders, with the settings that both programs need for it.
type encoding struct {
	record func(dst []byte, number int) []byte
	// registry is the address for Forebay, or "" for JSON.
	registry string
	// converter has the connector's settings, and plugins has its converter unless Connect includes that.
	converter []string
	plugins   []debezium.Plugin
}

// avroOrders starts a schema registry that has the schema of the orders.
func avroOrders(t *testing.T) encoding {
	t.Helper()
	fields, server := orders.New(), "http://"+testserver.Registry(t).Addr
	frame := registrytest.Frame(testserver.Register(t, server+testserver.RegistryPath, "orders", registrytest.Schema{Text: fields.AvroSchema()}))
	return encoding{
		record:   func(dst []byte, number int) []byte { return fields.AppendAvro(append(dst, frame...), number) },
		registry: server + testserver.RegistryPath, converter: debezium.AvroValues(server), plugins: []debezium.Plugin{debezium.AvroConverter},
	}
}
