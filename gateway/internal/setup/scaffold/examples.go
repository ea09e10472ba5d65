package scaffold

import (
	"regexp"

	"forebay/gateway/internal/setup/tomldoc"
)

// exampleLine matches a key of `forebay config example`, with its comment.
var exampleLine = regexp.MustCompile(`(?m)^(\w+) *= (.*?)(?: +# (.*))?$`)

// recommended returns those of the keys that the example of a kind of sink sets, in its order.
func (p *plan) recommended(kind string, keys ...string) (entries []tomldoc.Entry) {
	found, _ := p.Kinds.Find(kind)
	for _, line := range exampleLine.FindAllStringSubmatch(found.Example, -1) {
		for _, key := range keys {
			if key == line[1] {
				entries = append(entries, tomldoc.Entry{Key: key, Value: line[2], Comment: line[3]})
			}
		}
	}
	return entries
}
