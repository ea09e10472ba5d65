package api_test

import (
	"strings"
	"testing"

	"forebay/internal/api"
)

func TestDifferingConfigurationsAreSaidOnce(t *testing.T) {
	for name, c := range map[string]struct {
		config api.ConfigStatus
		want   string
	}{
		"all agree":             {},
		"a member differs":      {api.ConfigStatus{Differing: map[string]string{"n2": "b"}}, "n2 has b"},
		"an outsider differs":   {api.ConfigStatus{Differing: map[string]string{"n9": "b"}}, ""},
		"a member has to adopt": {api.ConfigStatus{Away: []string{"n2"}, Differing: map[string]string{"n2": "b"}}, "n2 has not applied"},
	} {
		cluster := &api.Cluster{Members: []api.Member{{Node: "n1", Reachable: true}, {Node: "n2", Reachable: true}}}
		found := api.Diagnose(api.Status{Node: "n1", Config: &c.config}, cluster)
		if len(found) != min(len(c.want), 1) || (c.want != "" && !strings.Contains(found[0].Text, c.want)) {
			t.Errorf("%s: %+v", name, found)
		}
	}
}
