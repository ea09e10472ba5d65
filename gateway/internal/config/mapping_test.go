package config_test

import (
	"testing"

	"forebay/gateway/internal/config"
)

// Nodes do not compare defaults. Two that differ in a unit would write different times.
func TestAColumnsUnitIsNoDefault(t *testing.T) {
	f, err := config.Parse("forebay.toml", []byte(`
node.dataDir = "data"
receiver.kafka = { brokers = ["127.0.0.1:1"], topics = ["t"] }
[sinks.s.stdout]
[[sinks.s.mapping.columns]]
name  = "at"
value = "offset"
unit  = "s"
`), builtInKinds())
	if err != nil {
		t.Fatal(err)
	}
	if v := f.Values()["sinks.s.mapping.columns[0].unit"]; v.Shown != `"s"` || v.NewDefault {
		t.Errorf("the unit is %+v", v)
	}
}
