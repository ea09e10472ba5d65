package sqlite

import (
	"testing"

	"forebay/sinks"
)

func TestAJDBCURLIsItsPath(t *testing.T) {
	s, path := defaults(), t.TempDir()+"/a.db"
	s.Path, s.Table = jdbcPrefix+path, "t"
	if got, err := s.Check(t.Context(), sinks.Env{}); err != nil || got != destinationOf(path, "t") || s.Place().Path != path {
		t.Errorf("got %s at %s, %v", got, s.Place().Path, err)
	}
	for rest, want := range map[string]bool{"a.db": false, "": true, ":memory:": true, "a.db?synchronous=OFF": true} {
		refused := false
		s.Path = jdbcPrefix + rest
		s.Validate(sinks.Setup{}, func(string, string, ...any) { refused = true })
		if refused != want {
			t.Errorf("%s: refused is %v", s.Path, refused)
		}
	}
}
