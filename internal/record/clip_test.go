package record

import "testing"

func TestClip(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ text, want string }{
		"a text that fits stays, even if invalid": {"ab\xffd", "ab\xffd"},
		"a long text is cut":                      {"abcde", "abcd"},
		"a character is not split":                {"abcé", "abc"},
		"a long text loses only invalid bytes":    {"a\xffcde", "acd"},
	} {
		if got := Clip(c.text, 4); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
