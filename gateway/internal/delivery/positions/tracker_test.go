package positions

import "testing"

// The tracker may reuse the previous text only if every field is equal.
func TestEncodeReusesOnlyEqualPositions(t *testing.T) {
	t.Parallel()
	orders := Partition{"orders", 0}
	for name, change := range map[string]func(*Stored){
		"nothing":     func(*Stored) {},
		"an offset":   func(s *Stored) { s.Offsets = Offsets{orders: {Next: 8}} },
		"a partition": func(s *Stored) { s.Offsets[Partition{"orders", 1}] = s.Offsets[orders] },
		"the cluster": func(s *Stored) { s.Clusters["default"] = "other" },
		"parked":      func(s *Stored) { s.Pending = []Pending{{Records: 1}} },
		"an adoption": func(s *Stored) { s.Adoption = 5 },
		"a rewind":    func(s *Stored) { s.Rewound = true },
	} {
		original := func() Stored {
			return Stored{Lanes: 3, Clusters: map[string]string{"default": "main"}, Offsets: Offsets{orders: {Next: 7}}}
		}
		changed := original()
		change(&changed)
		var tracker Tracker
		for _, stored := range []Stored{original(), changed, original()} {
			if got, want := tracker.encode(stored), stored.Text(); got != want {
				t.Errorf("after changing %s, the text is %s, want %s", name, got, want)
			}
		}
	}
}
