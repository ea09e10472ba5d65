package record

import (
	"slices"
	"strings"
	"testing"
)

func TestSelectTopicsDistinguishesReceiversAndSuffixes(t *testing.T) {
	logged := strings.Fields("orders eu:orders us:orders old.orders eu:old.orders users eu:users")
	for selectors, want := range map[string]string{
		"orders":              "orders eu:orders us:orders",
		"eu:orders":           "eu:orders",
		"default:orders":      "orders",
		"eu:orders us:orders": "eu:orders us:orders",
		"old.orders":          "old.orders eu:old.orders",
		"eu:*":                "eu:orders eu:old.orders eu:users",
		"default:*":           "orders old.orders users",
		"us:* users":          "us:orders users eu:users",
		"ders":                "",
	} {
		selects := SelectTopics(strings.Fields(selectors))
		got := slices.DeleteFunc(slices.Clone(logged), func(topic string) bool { return !selects(topic) })
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s selects %v, want %s", selectors, got, want)
		}
	}
}
