package connect

import (
	"fmt"
	"slices"
	"strings"

	"forebay/internal/base/hint"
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

// under returns rules for the same settings below a prefix.
func under(prefix string, rules []Rule) []Rule {
	rules = slices.Clone(rules)
	for i, r := range rules {
		rules[i].Keys = string(keySet(r.Keys).under(prefix))
	}
	return rules
}

func irrelevant(keys string) Rule { return Rule{Keys: keys} }

func refused(keys, harmless, why string) Rule {
	return Rule{Keys: keys, Harmless: harmless, Refusal: why}
}

// keysOf returns the settings that some rules cover.
func keysOf(rules []Rule) (keys keySet) {
	for _, r := range rules {
		keys += keySet(r.Keys + " ")
	}
	return keys
}

func (r Rule) tolerates(value string) bool {
	isValue := func(harmless string) bool {
		return strings.EqualFold(harmless, value) || strings.HasSuffix(value, "."+harmless)
	}
	return r.Refusal == "" || value == "" || slices.ContainsFunc(strings.Fields(r.Harmless), isValue)
}

// check ignores each setting that its plugin does not know. It refuses a known setting if the first rule which covers
// it refuses it, or if no rule covers it.
func (s settings) check(known keySet, rules []Rule) {
	for _, key := range s.keys() {
		i := slices.IndexFunc(rules, func(r Rule) bool { return keySet(r.Keys).has(key) })
		switch value := strings.TrimSpace(s.of.Settings[s.prefix+key]); {
		case !known.has(key):
			s.ignore(key, known)
		case i < 0:
			s.refuse(key, "the connector reads this setting, but the import has no translation for it%s", s.howToIgnore(key))
		case !rules[i].tolerates(value):
			s.refuse(key, "%s%s", rules[i].Refusal, s.howToIgnore(key))
		}
	}
}

// refuseUnsupportedBy is check for a plugin whose rules cover all of its settings.
func (s settings) refuseUnsupportedBy(rules []Rule) { s.check(keysOf(rules), rules) }

// howToIgnore continues the reason of a refusal.
func (s settings) howToIgnore(key string) string {
	return ". To import the connector as if this were not set, pass --ignore-setting " + hint.Word(s.prefix+key)
}

// refuseUnsupported checks the settings outside the converters and transforms, and removes the ignored ones, so that
// no translation can read them. Of the worker's own settings, only those of its consumers can affect the data.
func (t *translation) refuseUnsupported() {
	t.check(keysOf(connectorRules)+t.family.keys, slices.Concat(connectorRules, t.family.rules))
	t.ignoreUnused()
	for key := range t.ignored {
		delete(t.of.Settings, key)
	}
	t.refuseChangedHeaders()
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
	section("S3, GCS and Azure Blob Storage connectors", storageRules)
	section("S3 connector", s3Rules)
	section("GCS connector", gcsRules)
	section("Azure Blob Storage connector", azureRules)
	section("Elasticsearch and OpenSearch connectors", searchRules)
	section("Iceberg connectors", icebergRules)
	section("Iceberg's client, after `iceberg.catalog.`", catalogRules)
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
