package config_test

import "testing"

func TestEachNeedsAKindWithTypedRows(t *testing.T) {
	const sink = beforeSinks + "[sinks.a]\nmapping.each = 'json(value)'\n"
	_, err := parseWithServers("forebay.toml", sink+"table = {}")
	wantWords(t, err, ":4: sinks.a.mapping.each: sink kind table supports only one row per record")
	if _, err := parseWithServers("forebay.toml", sink+"stdout = {}"); err != nil {
		t.Error(err)
	}
}
