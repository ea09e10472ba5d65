package connect

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"forebay/internal/base/spelling"
)

// Rule says what the import does with some settings.
type Rule struct {
	// Keys has the settings with spaces between them. An asterisk stands for any text.
	Keys string
	// Equivalent names Forebay's keys. It is "" for settings that are irrelevant or refused.
	Equivalent string
	// Refusal says why the settings refuse their connector, unless they are empty or have one of the values in Harmless.
	Refusal  string
	Harmless string
}

func translated(keys, equivalent string) Rule { return Rule{Keys: keys, Equivalent: equivalent} }

func irrelevant(keys string) Rule { return Rule{Keys: keys} }

func refused(keys, harmless, why string) Rule {
	return Rule{Keys: keys, Harmless: harmless, Refusal: why}
}

func (r Rule) covers(key string) bool {
	return slices.ContainsFunc(strings.Fields(r.Keys), func(pattern string) bool {
		matches, _ := path.Match(pattern, strings.ReplaceAll(key, "/", "_")) // the patterns are valid
		return matches
	})
}

func (r Rule) tolerates(value string) bool {
	isValue := func(harmless string) bool {
		return strings.EqualFold(harmless, value) || strings.HasSuffix(value, "."+harmless)
	}
	return r.Refusal == "" || value == "" || slices.ContainsFunc(strings.Fields(r.Harmless), isValue)
}

// refuseUnsupportedBy refuses each setting that the first rule which covers it refuses, or that no rule covers.
func (s settings) refuseUnsupportedBy(rules []Rule) {
	for _, key := range s.keys() {
		i := slices.IndexFunc(rules, func(r Rule) bool { return r.covers(key) })
		switch {
		case i < 0:
			s.refuse(key, "the import does not know this setting%s. If it does not affect the data, import a copy of the settings without it", suggestion(key, rules))
		case !rules[i].tolerates(strings.TrimSpace(s.of.Settings[s.prefix+key])):
			s.refuse(key, "%s", rules[i].Refusal)
		}
	}
}

func suggestion(key string, rules []Rule) string {
	var known []string
	for _, r := range rules {
		known = append(known, strings.Fields(r.Keys)...)
	}
	if similar := spelling.Closest(key, known); similar != "" && !strings.Contains(similar, "*") {
		return " (similar: " + similar + ")"
	}
	return ""
}

// refuseUnsupported checks the settings outside the converters and transforms. Of the worker's own settings, only
// those of its consumers can affect the data.
func (t *translation) refuseUnsupported() {
	t.refuseUnsupportedBy(slices.Concat(connectorRules, t.family.rules))
	consumer := t.clientOf("consumer")
	consumer.override.refuseUnsupportedBy(consumerRules)
	consumer.worker.refuseUnsupportedBy(consumerRules)
}

// Manual returns the tables of all rules in Markdown, for the manual.
func Manual() string {
	var b strings.Builder
	section := func(title string, rules []Rule) {
		fmt.Fprintf(&b, "### %s\n\n| setting | result |\n|---|---|\n", title)
		for _, r := range rules {
			fmt.Fprintf(&b, "| %s | %s |\n", codeList(r.Keys), r.outcome())
		}
		b.WriteString("\n")
	}
	section("All connectors", connectorRules)
	section("Consumers, after `consumer.override.` or the worker's `consumer.`", consumerRules)
	section("Converters, after `key.converter.` or `value.converter.`", converterRules)
	section("JDBC connectors of Confluent and Aiven", jdbcRules)
	section("Debezium's JDBC connector", debeziumRules)
	section("S3 connector", s3Rules)
	section("Elasticsearch and OpenSearch connectors", searchRules)
	section("Iceberg connector", icebergRules)
	section("FileStream connector", fileStreamRules)
	section("Predicates, after `predicates.NAME.`", predicateRules)
	b.WriteString("### Transforms, after `transforms.NAME.`\n\n| transform | setting | result |\n|---|---|---|\n")
	for _, t := range append([]transformKind{{class: "any", rules: anyTransformRules}}, transforms()...) {
		for _, r := range t.rules {
			fmt.Fprintf(&b, "| %s | %s | %s |\n", t.class, codeList(r.Keys), r.outcome())
		}
	}
	return b.String()
}

func (r Rule) outcome() string {
	switch {
	case r.Equivalent != "":
		return r.Equivalent
	case r.Refusal == "":
		return "Irrelevant."
	case r.Harmless != "":
		return "Refused, unless it is " + strings.ReplaceAll(codeList(r.Harmless), ", ", " or ") + ": " + r.Refusal + "."
	}
	return "Refused: " + r.Refusal + "."
}

func codeList(words string) string { return "`" + strings.Join(strings.Fields(words), "`, `") + "`" }
