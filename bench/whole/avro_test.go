package whole

import (
	"encoding/json"
	"net/http"
	"strings"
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
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fields, server := orders.New(), "http://"+testserver.Registry(t).Addr
	body, err := json.Marshal(map[string]string{"schema": fields.AvroSchema()})
	check(err)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server+testserver.RegistryPath+"/subjects/orders/versions", strings.NewReader(string(body)))
	check(err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	check(err)
	defer response.Body.Close()
	var registered struct{ ID int }
	check(json.NewDecoder(response.Body).Decode(&registered))
	frame := registrytest.Frame(registered.ID)
	return encoding{
		record:   func(dst []byte, number int) []byte { return fields.AppendAvro(append(dst, frame...), number) },
		registry: server + testserver.RegistryPath, converter: debezium.AvroValues(server), plugins: []debezium.Plugin{debezium.AvroConverter},
	}
}
