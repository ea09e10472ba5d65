package whole

import (
	"slices"
	"testing"

	"forebay/bench/internal/orders"
	"forebay/internal/test/debezium"
	"forebay/internal/test/testserver"
	"forebay/sinks/registry/registrytest"
)

// An encoding is a format of the orders, with the settings that both programs need for it.
type encoding struct {
	record func(dst []byte, number int) []byte
	// key is nil unless the records are change events.
	key func(number int) []byte
	// registry is the address for Forebay, or "" for JSON.
	registry string
	// converter has the connector's settings, and plugins has its converter unless Connect includes that.
	converter []string
	plugins   []debezium.Plugin
}

// orderChanges are the change events of all benchmarks of SQL sinks.
var orderChanges = orders.New().Changes(orderPartitions)

func jsonChanges(*testing.T) encoding {
	return encoding{record: orderChanges.Append, key: orderChanges.Key}
}

// avroOrders starts a schema registry that has the schema of the orders.
func avroOrders(t *testing.T) encoding {
	t.Helper()
	fields, server := orders.New(), "http://"+testserver.Registry(t).Addr
	return encoding{
		record:   framed(t, server, "orders", fields.AvroSchema(), fields.AppendAvro),
		registry: server + testserver.RegistryPath, converter: debezium.AvroValues(server), plugins: []debezium.Plugin{debezium.AvroConverter},
	}
}

// avroChanges starts a schema registry that has the schemas of the change events and their keys.
func avroChanges(t *testing.T) encoding {
	t.Helper()
	server := "http://" + testserver.Registry(t).Addr
	key := framed(t, server, "orders-key", orders.AvroKeySchema, orderChanges.AppendAvroKey)
	return encoding{
		record:    framed(t, server, "orders-value", orderChanges.AvroSchema(), orderChanges.AppendAvro),
		key:       func(number int) []byte { return key(nil, number) },
		registry:  server + testserver.RegistryPath,
		converter: slices.Concat(debezium.AvroKeys(server), debezium.AvroValues(server)), plugins: []debezium.Plugin{debezium.AvroConverter},
	}
}

// framed registers a schema, and returns a function that puts the schema's ID before the bare data.
func framed(t *testing.T, server, subject, schema string, bare func([]byte, int) []byte) func([]byte, int) []byte {
	t.Helper()
	frame := registrytest.Frame(testserver.Register(t, server+testserver.RegistryPath, subject, registrytest.Schema{Text: schema}))
	return func(dst []byte, number int) []byte { return bare(append(dst, frame...), number) }
}
