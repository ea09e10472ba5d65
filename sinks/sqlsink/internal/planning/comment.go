package planning

import (
	"net/url"
	"regexp"
	"strings"

	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// commentOf returns the column comment that stores a note. The comment contains no character that
// could end an SQL string or comment.
func commentOf(n sqlmodel.FieldNote) string {
	return "forebay: field=" + url.QueryEscape(n.Field) + " kind=" + url.QueryEscape(n.Kind)
}

// noteInComment matches a note even if a user has added other text to the comment.
var noteInComment = regexp.MustCompile(`forebay: field=(\S+) kind=(\S*)`)

// noteOf parses the note in a column's comment. The note is ignored if the column has been renamed,
// and its kind is ignored if the column has been altered to another class of type.
func noteOf(l *sqlmodel.Layout, c *sqlmodel.StoredColumn) sqlmodel.FieldNote {
	parts := noteInComment.FindStringSubmatch(c.Comment)
	if parts == nil {
		return sqlmodel.FieldNote{}
	}
	field, err := url.QueryUnescape(parts[1])
	suffix, named := strings.CutPrefix(c.Name, field)
	if err != nil || !named || strings.Trim(suffix, "_") != "" {
		return sqlmodel.FieldNote{}
	}
	kind, err := url.QueryUnescape(parts[2])
	if err != nil {
		return sqlmodel.FieldNote{Field: field}
	}
	isCurrent := hasKind(l, c, kind) || (kind == colkind.Int.Name() && hasKind(l, c, sinks.KindDecimal))
	if !isCurrent {
		kind = ""
	}
	return sqlmodel.FieldNote{Field: field, Kind: kind}
}

// hasKind reports whether a column has the class of type that the sink gives to a kind.
func hasKind(l *sqlmodel.Layout, c *sqlmodel.StoredColumn, kind string) bool {
	made := sqlmodel.Column{Rules: l.FieldRules}
	setKind(l, &made, kind)
	return made.Class == c.Class || sqlmodel.SameName(made.SQL, c.SQL)
}
