package destinations

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestReroute(t *testing.T) {
	a, b, ab := []string{"a"}, []string{"b"}, []string{"a", "b"}
	for _, c := range []struct {
		name                string
		known               []routing
		topics              []string
		first, cursor, next uint64
		want                []routing
	}{
		{"the first time", nil, []string{"b", "a"}, 1, 5, 9, []routing{{5, ab}}},
		{"the same, in another order", []routing{{1, ab}}, []string{"b", "a"}, 1, 5, 9, []routing{{1, ab}}},
		{"narrowed: what is not delivered stays as it was", []routing{{1, ab}}, a, 1, 5, 9, []routing{{1, ab}, {9, a}}},
		{"widened: what is not delivered is given as well", []routing{{1, a}}, ab, 1, 5, 9, []routing{{1, a}, {5, ab}}},
		{"changed: both are given", []routing{{1, a}}, b, 1, 5, 9, []routing{{1, a}, {5, ab}, {9, b}}},
		{"changed with nothing to deliver", []routing{{1, a}}, b, 1, 9, 9, []routing{{1, a}, {9, b}}},
		{"to all", []routing{{1, a}}, nil, 1, 5, 9, []routing{{1, a}, {5, nil}}},
		{"from all", []routing{{1, nil}}, a, 1, 5, 9, []routing{{1, nil}, {9, a}}},
		{"twice before anything was delivered", []routing{{1, a}, {9, b}}, []string{"c"}, 1, 5, 12, []routing{{1, a}, {5, []string{"a", "c"}}, {9, []string{"b", "c"}}, {12, []string{"c"}}}},
		{"there and back within a batch", []routing{{1, a}, {9, b}}, a, 1, 9, 9, []routing{{1, a}}},
		{"what is gone is forgotten", []routing{{1, a}, {5, b}, {9, a}}, a, 7, 9, 9, []routing{{5, b}, {9, a}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := reroute(c.known, c.topics, c.first, c.cursor, c.next)
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if again := reroute(got, c.topics, c.first, c.cursor, c.next); !cmp.Equal(got, again) {
				t.Errorf("asked again it is %v", again)
			}
		})
	}
	var known []routing
	for i := range uint64(3 * maxRoutes) { // the topics keep changing, and nothing is delivered
		known = reroute(known, []string{fmt.Sprint(i)}, 1, 1, i+1)
	}
	if len(known) > maxRoutes || known[0].From != 1 {
		t.Errorf("%d routings are kept, from batch %d on", len(known), known[0].From)
	}
}
