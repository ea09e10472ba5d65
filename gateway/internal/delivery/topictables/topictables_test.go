package topictables

import (
	"slices"
	"testing"
)

func TestSharers(t *testing.T) {
	others := []string{"eu:shop.orders", "Shop_Orders", "users"}
	for naming, want := range map[Naming][]string{
		"":                       others,
		"events":                 others,
		"{source.table}":         others,
		"{topic}_{value.region}": others,
		"kafka_{topic}":          {"eu:shop.orders", "Shop_Orders"},
		"{receiver}.{topic}":     {"Shop_Orders"},
		"{receiver}":             {"Shop_Orders", "users"},
	} {
		if got := naming.Sharers([]string{"shop.orders"}, others); !slices.Equal(got, want) {
			t.Errorf("table = %q: the sharers are %q, want %q", naming, got, want)
		}
	}
}
