package reload

import (
	"slices"
	"testing"
)

func TestAChangedRegistryReopensTheSinksThatDecode(t *testing.T) {
	f := newFiles(t)
	with := func(registry string) *Snapshot {
		return f.snapshot(`"${env:RELOAD_TEST_VALUE}"`, "'avro(value)'\n[registries.main]\n"+registry)
	}
	from := with(`urls = ["https://a"]`)
	for _, registry := range []string{
		`urls = ["https://b"]`,
		"urls = ['https://a']\ntimeout = '1s'",
		"urls = ['https://a']\ntoken = 'hunter2'",
		"urls = ['https://a']\ntls.ca = 'ca.pem'",
	} {
		if p := Compare(from, with(registry)); p.Refusal != nil || !slices.Equal(p.Sinks, []string{"rows"}) {
			t.Errorf("%s: %+v", registry, p)
		}
	}
}
