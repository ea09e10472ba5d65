package sqlite

import (
	"strings"

	"forebay/internal/base/setting"
)

const jdbcPrefix = "jdbc:sqlite:"

// file returns the path of the database, which the key may give as a JDBC URL.
func (s *Settings) file() string {
	path, isURL := strings.CutPrefix(s.Path, jdbcPrefix)
	if isURL {
		path, _, _ = strings.Cut(path, "?")
	}
	return path
}

func (s *Settings) validateURL(report setting.Report) {
	if !strings.HasPrefix(s.Path, jdbcPrefix) {
		return
	}
	if path := s.file(); path == "" || path[0] == ':' || strings.HasPrefix(path, "file:") {
		report("path", "must have a plain file path after %s", jdbcPrefix)
	}
	if _, query, _ := strings.Cut(s.Path, "?"); query != "" {
		name, _, _ := strings.Cut(query, "=")
		report("path", "the parameter %s is not supported, because the sink sets its own pragmas: remove all parameters", name)
	}
}
