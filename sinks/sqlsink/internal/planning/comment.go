package planning

import (
	"net/url"
	"regexp"
	"strings"

	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/model"
)

// commentOf returns the column comment that stores a note. The comment contains no character that
// could end an SQL string or comment.
func commentOf(n model.FieldNote) string {
	return "forebay: field=" + url.QueryEscape(n.Field) + " kind=" + url.QueryEscape(n.Kind)
}

// noteInComment matches a note even if a user has added other text to the comment.
var noteInComment = regexp.MustCompile(`forebay: field=(\S+) kind=(\S*)`)

// noteOf parses the note in a column's comment. The note is ignored if the column has been renamed,
// and its kind is ignored if the column has been altered to another class of type.
func noteOf(l *model.Layout, c *model.StoredColumn) model.FieldNote {
	parts := noteInComment.FindStringSubmatch(c.Comment)
	if parts == nil {
		return model.FieldNote{}
	}
	field, err := url.QueryUnescape(parts[1])
	suffix, named := strings.CutPrefix(c.Name, field)
	if err != nil || !named || strings.Trim(suffix, "_") != "" {
		return model.FieldNote{}
	}
	kind, err := url.QueryUnescape(parts[2])
	if err != nil {
		return model.FieldNote{Field: field}
	}
	isCurrent := hasKind(l, c, kind) || (kind == colkind.Int.Name() && hasKind(l, c, sinks.KindDecimal))
	if !isCurrent {
		kind = ""
	}
	return model.FieldNote{Field: field, Kind: kind}
}

// hasKind reports whether a column has the class of type that the sink gives to a kind.
func hasKind(l *model.Layout, c *model.StoredColumn, kind string) bool {
	made := model.Column{Rules: l.FieldRules}
	setKind(l, &made, kind)
	return made.Class == c.Class || model.SameName(made.SQL, c.SQL)
}
