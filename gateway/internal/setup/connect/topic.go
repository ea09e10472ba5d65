package connect

import (
	"cmp"
	"regexp"
	"strings"
	"time"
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
	replacement := goReplacement(s.replacement("replacement", pattern))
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

// routedTimeParts has Go's spelling of the parts of a SimpleDateFormat that are usual in names.
var routedTimeParts = map[string]string{"yyyy": "2006", "yy": "06", "MM": "01", "dd": "02", "HH": "15", "mm": "04", "ss": "05"}

// routeByTime is TimestampRouter. The name's text is that for an arbitrary time.
func (p *pipeline) routeByTime(s settings) {
	example := time.Date(2031, 11, 28, 9, 47, 53, 0, time.UTC)
	var layout, text string
	for _, part := range splitPattern(cmp.Or(s.text("timestamp.format"), "yyyyMMdd")) {
		if part.letters != "" && routedTimeParts[part.letters] == "" {
			s.refuse("timestamp.format", "%q has no equivalent in Forebay's time layouts", part.letters)
		}
		layout += routedTimeParts[part.letters] + part.literal
		text += example.Format(routedTimeParts[part.letters]) + part.literal
	}
	if example.Format(layout) != text {
		s.refuse("timestamp.format", "Forebay's time layouts would take its literal text for a part of the time")
	}
	template := cmp.Or(s.text("topic.format"), "${topic}-${timestamp}")
	p.topic = topicName{
		text:       strings.NewReplacer("${topic}", p.topic.text, "${timestamp}", text).Replace(template),
		expression: "(" + concatenation(template, "${topic}", p.topic.expression, "${timestamp}", "formatTime(timestamp, "+quote(layout)+")") + ")",
		isVariable: p.topic.isVariable || strings.Contains(template, "${timestamp}"),
	}
}

// concatenation returns the expression for a template. It takes pairs of a placeholder and its expression.
func concatenation(template string, pairs ...string) string {
	if template == "" || len(pairs) == 0 {
		return quote(template)
	}
	var parts []string
	for i, piece := range strings.Split(template, pairs[0]) {
		if i > 0 {
			parts = append(parts, pairs[1])
		}
		if piece != "" {
			parts = append(parts, concatenation(piece, pairs[2:]...))
		}
	}
	return strings.Join(parts, " + ")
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
