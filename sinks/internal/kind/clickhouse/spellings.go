package clickhouse

import (
	"fmt"
	"regexp"
	"strings"

	"forebay/internal/typed"
)

// distinctMark follows the field in a column's comment, once the operator has confirmed that the
// field is not a misspelling of another. Earlier releases ignore it.
const distinctMark = " distinct"

var distinctComment = regexp.MustCompile(fieldComment.String() + distinctMark)

// spellingNotices names each column of addColumns that has split a field from another spelling.
func spellingNotices(s *schema, table tableName) (notices []string) {
	first := map[string]*resultRow{}
	for i := range s.columns {
		if c := &s.columns[i]; c.takesAnySpelling() {
			first[typed.Fold(c.Name)] = c
		}
	}
	for i := range s.columns {
		c, folded := &s.columns[i], typed.Fold(s.columns[i].Name)
		switch other := first[folded]; {
		case c.madeFor() == "":
		case other == nil:
			first[folded] = c
		case !distinctComment.MatchString(c.Comment) && len(notices) < maxNotices:
			comment := fieldComment.ReplaceAllString(c.Comment, "${0}"+distinctMark)
			notices = append(notices, fmt.Sprintf("columns %q and %q differ only in case or underscores, and each receives its own spelling of the field. "+
				"If they are the same field, name %[1]q in mapping.columns, copy the values of %[2]q into it, and drop %[2]q. "+
				"If they are different fields, run ALTER TABLE %s COMMENT COLUMN %s %s",
				other.Name, c.Name, table, quote(c.Name, "`"), quote(comment, "'")))
		}
	}
	return notices
}

// takesAnySpelling tells whether the column is the user's own, and is meant for a field. A leading
// underscore marks those that the sink fills, such as _offset and _version.
func (c *resultRow) takesAnySpelling() bool {
	return c.madeFor() == "" && !c.isComputed() && !strings.HasPrefix(c.Name, "_")
}
