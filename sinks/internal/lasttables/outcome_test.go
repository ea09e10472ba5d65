package lasttables

import (
	"fmt"
	"os"
	"regexp"
	"slices"
)

// outcome is what one program has done with one story.
type outcome struct {
	content
	// refusals has the offset and the column of each refused record.
	refusals []string
	// stall names the batch that the sink could not deliver. It has at most one line.
	stall []string
	// reasons and warnings are written for people, so a release may change them.
	reasons, warnings []string
	// config is the sink's table in the configuration file.
	config string
}

// stallPrefix begins the line of outcome.reasons that explains a stall.
const stallPrefix = "error "

// namedColumn finds the column in the reason for a refusal. The API has no field for it.
var namedColumn = regexp.MustCompile(`column "(?:[^"\\]|\\.)*"`)

func (o *outcome) addRefusal(offset int64, reason string) {
	o.refusals = append(o.refusals, fmt.Sprintf("refused %d %s", offset, namedColumn.FindString(reason)))
	o.reasons = append(o.reasons, fmt.Sprintf("reason %d %s", offset, reason))
}

func (o *outcome) addStall(batch int, reason string) {
	o.stall = []string{fmt.Sprint("stalled at batch ", batch)}
	o.reasons = append(o.reasons, stallPrefix+reason)
}

// lines returns everything that is compared.
func (o *outcome) lines() []string {
	lines := slices.Concat(o.stall, o.definition, o.refusals, o.rows)
	switch os.Getenv("FOREBAY_TEXTS") {
	case "":
		return lines
	case "all":
		return slices.Concat(lines, o.reasons, o.warnings)
	default:
		return slices.Concat(lines, o.reasons)
	}
}

// weakness explains why the outcome does not test what its story is meant to test, or returns "".
func (o *outcome) weakness(p *plan) string {
	switch {
	case len(o.rows)+len(o.refusals)+len(o.stall) == 0:
		return "there is nothing to compare"
	case len(o.rows) > 0 && len(o.definition) == 0:
		return "the table has rows but no definition"
	case !p.Rough && len(o.rows) == 0:
		return "a story with compatible changes has no rows"
	}
	return ""
}
