package planning

import (
	"net/url"
	"regexp"
	"strings"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/model"
)

// commentOf has no character that ends a string or a comment of SQL.
func commentOf(n model.FieldNote) string {
	return "forebay: field=" + url.QueryEscape(n.Field) + " kind=" + url.QueryEscape(n.Kind)
}

// noteInComment also finds a note among the words of a person.
var noteInComment = regexp.MustCompile(`forebay: field=(\S+) kind=(\S*)`)

// noteOf reads a column's comment. A column that was renamed has no note, and one that was given
// another class of type has no kind.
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
	if err != nil || (!hasKind(l, c, kind) && (kind != "int" || !hasKind(l, c, sinks.KindDecimal))) {
		kind = ""
	}
	return model.FieldNote{Field: field, Kind: kind}
}

// hasKind tells whether a column has the class of type that the sink gives to a kind.
func hasKind(l *model.Layout, c *model.StoredColumn, kind string) bool {
	made := model.Column{Rules: l.FieldRules}
	setKind(l, &made, kind)
	return made.Class == c.Class || model.SameName(made.SQL, c.SQL)
}
