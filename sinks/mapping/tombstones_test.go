package mapping

import (
	"strings"
	"testing"

	"forebay/sinks"
)

func TestAWhenThatLosesTombstonesIsAWarning(t *testing.T) {
	registries := map[string]sinks.Registry{"r": {URLs: []string{"http://127.0.0.1:1"}}}
	for want, conditions := range map[string][]string{
		"filters out": {
			`value != nil`, `nil != value`, `!(value == nil)`, `decode(value) != nil`, `decode(value)?.x == "a"`,
			`value != nil && topic == "a"`, `topic == "a" and value != nil`, `header("h") == "x" && value != nil`,
			`value != nil && topic == "a" || value != nil && key == "k"`, `value == nil ? false : topic == "a"`,
			`let v = decode(value); v?.x == "a" && topic == "a"`,
		},
		"fails": {`json(value)?.x == "a"`, `topic == "a" && json(value).x == "a"`},
		"": {
			``, `value == nil || json(value).x == "a"`, `value == nil || topic == "a"`, `topic == "a"`, `header("h") == "x"`,
			`topic == "a" && (value == nil || json(value).x == "a")`, `value != nil || topic == "a"`, `decode(value)?.x != "a"`,
			`value == nil || (let v = json(value); v.x == "a")`, `value != nil ? json(value).x == "a" : key != nil`,
		},
	} {
		for _, when := range conditions {
			p := mustCompile(t, Config{When: when, Fields: "json", Registries: registries})
			if got := p.TombstoneWarning(true, true); !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%s: got %q, want %q", when, got, want)
			}
			if got := p.TombstoneWarning(false, true); got != "" {
				t.Errorf("%s without deleteOnNil: %s", when, got)
			}
		}
	}
}

func TestAWhenThatLosesTheTombstonesOfEvents(t *testing.T) {
	for _, c := range []struct {
		unwrap, when          string
		onNil, ofEvents, want bool
	}{
		{"connect", `op != "d"`, true, true, true},
		{"connect", `op == "d" || row.x == 1`, true, true, false},
		{"debezium-flat", `value != nil`, false, true, true},
		{"debezium-flat", `value != nil`, false, false, false},
		{"debezium-flat", `op != "d"`, false, true, false},
		{"debezium", `value != nil`, false, true, false},
	} {
		if got := mustCompile(t, Config{Unwrap: c.unwrap, When: c.when}).TombstoneWarning(c.onNil, c.ofEvents); (got != "") != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
