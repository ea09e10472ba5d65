package connect

import (
	"regexp"
	"strings"
)

// topicName is a topic as the transforms have renamed it.
type topicName struct {
	// text is the name of one topic. It is "" if a pattern has not matched any yet.
	text string
	// expression computes the name from any topic.
	expression string
	// isVariable is true if the sink serves topics with different names, so that it needs the expression.
	isVariable bool
}

// in returns the name as it goes into a destination's template.
func (n topicName) in(template string) string {
	if n.isVariable {
		return strings.ReplaceAll(template, "${topic}", "{"+n.expression+"}")
	}
	return strings.ReplaceAll(template, "${topic}", n.text)
}

func (n topicName) lower() topicName {
	n.text, n.expression = strings.ToLower(n.text), "lower("+n.expression+")"
	return n
}

func (n topicName) replaceAll(pattern *regexp.Regexp, replacement string) topicName {
	n.text = pattern.ReplaceAllString(n.text, replacement)
	if literal, isComplete := pattern.LiteralPrefix(); isComplete && !strings.HasPrefix(pattern.String(), "^") {
		n.expression = "replace(" + n.expression + ", " + quote(literal) + ", " + quote(replacement) + ")"
	} else {
		n.expression = "replaceRegex(" + n.expression + ", " + quote(pattern.String()) + ", " + quote(replacement) + ")"
	}
	return n
}

// whole returns a pattern that matches only an entire text.
func whole(pattern *regexp.Regexp) *regexp.Regexp {
	return regexp.MustCompile("^(?:" + pattern.String() + ")$")
}

// route is RegexRouter. If the whole name matches, it replaces the first match, which may be shorter.
func (p *pipeline) route(s settings) {
	pattern := s.compile("regex", s.required("regex"))
	replacement := goReplacement(s.raw("replacement"))
	routed := p.topic.replaceAll(whole(pattern), replacement)
	if name := p.topic.text; whole(pattern).MatchString(name) {
		at := pattern.FindStringSubmatchIndex(name)
		if exact := name[:at[0]] + string(pattern.ExpandString(nil, replacement, name, at)) + name[at[1]:]; exact != routed.text {
			if routed.isVariable {
				s.refuse("regex", "its first match is shorter than the topic %s", name)
			}
			routed.text, routed.expression = exact, quote(exact)
		}
	}
	p.topic = routed
}

var javaGroup = regexp.MustCompile(`(?s)\\.|\$\d[A-Za-z_]?`)

// goReplacement converts Java's escapes, and keeps Go from reading $1_x as a group's name.
func goReplacement(java string) string {
	return javaGroup.ReplaceAllStringFunc(java, func(part string) string {
		switch {
		case part == `\$`:
			return "$$"
		case part[0] == '\\':
			return part[1:]
		case len(part) == 3:
			return "${" + part[1:2] + "}" + part[2:]
		}
		return part
	})
}
