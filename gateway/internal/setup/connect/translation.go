package connect

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
	"forebay/internal/base/preflight"
)

// installation is what the translations of all connectors share.
type installation struct {
	Options
	// secrets has the content of each file by its name, and variables the environment variable for each reference.
	secrets, variables map[string]string
	// standIns becomes [Draft.StandIns].
	standIns map[string]string
	// sharedNames has the name of each registry and dead letter sink, by its settings. taken has all names, in lower case.
	sharedNames map[string]string
	taken       map[string]bool
}

func newInstallation(o Options) *installation {
	if o.Worker == nil {
		o.Worker = &Connector{}
	}
	o.Worker = o.Worker.without(o.IgnoredSettings)
	return &installation{
		Options: o, secrets: map[string]string{}, variables: map[string]string{}, standIns: map[string]string{},
		sharedNames: map[string]string{}, taken: map[string]bool{"default": true},
	}
}

// maxReceiverName and maxSinkName are the limits of the configuration.
const maxReceiverName, maxSinkName = 32, 64

var notInName = regexp.MustCompile(`[^A-Za-z0-9_-]+`)

// newName returns a name that no other receiver, sink or registry has.
func (in *installation) newName(wanted string, limit int) string {
	base := cmp.Or(strings.Trim(notInName.ReplaceAllString(wanted, "_"), "_-"), "connector")
	name := base[:min(len(base), limit)]
	for n := 2; in.taken[strings.ToLower(name)]; n++ {
		suffix := fmt.Sprint("-", n)
		name = base[:min(len(base), limit-len(suffix))] + suffix
	}
	in.taken[strings.ToLower(name)] = true
	return name
}

// sharedName gives tables with equal keys one name.
func (in *installation) sharedName(wanted string, keys entries) string {
	identity := fmt.Sprint(wanted, keys)
	if in.sharedNames[identity] == "" {
		in.sharedNames[identity] = in.newName(wanted, maxSinkName)
	}
	return in.sharedNames[identity]
}

// translation turns one connector into a receiver and its sinks.
type translation struct {
	*installation
	// settings are the connector's, and worker the worker's.
	settings
	worker settings
	// given lists the connector's settings, including the ignored ones, which settings lacks.
	given    []string
	family   *family
	isSource bool
	// name is the receiver's.
	name string

	source     source
	value, key converter
	// policy is the sinks' key refused, and deadLetters has the sink that it names.
	policy      tomldoc.Entry
	deadLetters tomldoc.Document

	// samples has an entry for each topic that the connector selects now.
	samples map[string]sample
	sinks   []namedSink
}

// begin translates what does not depend on the records.
func (in *installation) begin(c Connector) *translation {
	a := newAccount()
	t := &translation{installation: in, settings: settings{account: a, of: c.without(nil)}, worker: settings{account: a, of: in.Worker}}
	t.given = t.keys()
	t.ignoreOnRequest()
	t.raw("name")
	class := t.text("connector.class")
	t.family = familyOf(class, t.keys())
	switch hasTopics := t.has("topics") || t.has("topics.regex"); {
	case t.family == nil && !hasTopics:
		t.isSource = true
	case t.family == nil:
		t.refuse("connector.class", "%s is not one of the connectors that the import supports", class)
	default:
		t.name = in.newName(c.Name, maxReceiverName)
		t.refuseUnsupported()
		t.source = t.readSource()
		if t.family.groupOf != nil {
			t.source.group = t.family.groupOf(t.settings)
		}
		t.value, t.key = t.readConverter("value"), t.readConverter("key")
		t.readErrorHandling()
	}
	return t
}

// owns reports whether a key of the configuration belongs to the connector.
func (t *translation) owns(key string) bool {
	return slices.ContainsFunc(t.tables(), func(table tomldoc.Table) bool {
		return key == table.Name || strings.HasPrefix(key, table.Name+".") || (strings.HasPrefix(table.Name, key+".") && strings.Contains(key, "."))
	})
}

// tables returns the connector's part of the configuration.
func (t *translation) tables() tomldoc.Document {
	receiver := t.source.table(t.name)
	receiver.Comment = fmt.Sprintf("Connector %q (%s)", t.of.Name, t.family.title)
	document := tomldoc.Document{receiver}
	for _, sink := range t.sinks {
		document = append(document, sink.tables(t)...)
	}
	return slices.Concat(document, t.deadLetters, t.registries())
}

func (t *translation) report() Report {
	r := Report{Name: t.of.Name, Class: t.of.Settings["connector.class"], IsSource: t.isSource, Refusals: t.refusals}
	for _, key := range t.given {
		if ignored, isIgnored := t.ignored[key]; isIgnored && !t.isSource {
			r.Ignored = append(r.Ignored, ignored)
		}
	}
	if !r.IsImported() {
		return r
	}
	r.Group, r.Receiver, r.Differences, r.CommitsEarly = t.source.group, t.name, t.differences, t.family.commitsEarly
	for _, sink := range t.sinks {
		r.Sinks = append(r.Sinks, sink.name)
	}
	for _, key := range t.given {
		switch _, isIgnored := t.ignored[key]; {
		case isIgnored:
		case t.read[key]:
			r.Translated = append(r.Translated, key)
		default:
			r.Irrelevant = append(r.Irrelevant, key)
		}
	}
	return r
}

// mostListedSinks is the number of sinks for a list of topics above which one sink with placeholders is easier to read.
const mostListedSinks = 20

// addSinks translates the connector for each topic, and lets topics with equal results share their sinks.
func (t *translation) addSinks() {
	topics := slices.Sorted(maps.Keys(t.samples))
	if t.value.format == unknownFormat { // it is refused already, and should cause no further refusals
		t.value.format = avro
	}
	isPattern := t.source.pattern != ""
	if isPattern || len(topics) == 0 || (len(topics) > mostListedSinks && !t.family.prefersOwnFolders) {
		sinks, a := t.forAllTopics(topics)
		if !a.isRefused() || len(topics) == 0 {
			t.merge(a)
			t.nameSinks(sinks, t.source.topics)
			return
		}
		if isPattern {
			t.notef("The topics that match topics.regex cannot share one sink (%s: %s), so the configuration lists the present ones (%s). "+
				"Topics that are created later are NOT consumed until you add them.", a.refusals[0].Setting, a.refusals[0].Reason, preflight.List(topics))
			t.source.pattern, t.source.topics = "", topics
		}
	}
	var groups [][]string
	var results [][]sink
	for _, topic := range topics {
		sinks := t.forTopic(t.account, topicName{text: topic, expression: "topic"}, t.samples[topic])
		if i := slices.IndexFunc(results, func(earlier []sink) bool { return sameSinks(earlier, sinks) }); i >= 0 {
			groups[i] = append(groups[i], topic)
		} else {
			groups, results = append(groups, []string{topic}), append(results, sinks)
		}
	}
	for i, sinks := range results {
		for j := range sinks {
			if len(groups) > 1 {
				sinks[j].suffix = strings.TrimSuffix(groups[i][0]+"_"+sinks[j].suffix, "_")
			}
		}
		t.nameSinks(sinks, groups[i])
	}
}

// forAllTopics returns sinks whose destinations have placeholders. The account is refused unless they are right
// for each of the present topics.
func (t *translation) forAllTopics(topics []string) (common []sink, a *account) {
	a = newAccount()
	if len(topics) == 0 {
		return t.forTopic(a, topicName{expression: "topic", isVariable: true}, sample{}), a
	}
	for i, topic := range topics {
		sinks := t.forTopic(a, topicName{text: topic, expression: "topic", isVariable: true}, t.samples[topic])
		if i > 0 && !sameSinks(common, sinks) {
			a.addRefusal(Refusal{"topics.regex", fmt.Sprintf("%s and %s need different settings", topics[0], topic)})
		}
		common = sinks
	}
	return common, a
}

func (t *translation) forTopic(a *account, topic topicName, found sample) []sink {
	s := t.settings
	s.account = a
	if found.value == nil && t.value.hasFields() {
		s.notef("No record of at least one topic could be sampled, so the import has assumed the usual types for its fields. " +
			"Check the mapping with `forebay validate --connect` once the topic has records.")
	}
	p := t.newPipeline(s, topic, found)
	p.applyTransforms()
	return t.family.translate(p)
}

func (t *translation) nameSinks(sinks []sink, topics []string) {
	for _, s := range sinks {
		name := t.name
		if s.suffix != "" {
			name = t.newName(t.name+"_"+s.suffix, maxSinkName)
		}
		t.sinks = append(t.sinks, namedSink{sink: s, name: name, topics: topics})
	}
}

// sink is a sink without its name and topics.
type sink struct {
	kind string
	// suffix distinguishes the sinks of one connector.
	suffix                 string
	general, mapping, keys entries
}

func sameSinks(a, b []sink) bool { return fmt.Sprint(a) == fmt.Sprint(b) }

type namedSink struct {
	sink
	name   string
	topics []string
}

func (s namedSink) tables(t *translation) tomldoc.Document {
	general := entries{tomldoc.List("receivers", t.name)}
	general.list("topics", s.topics)
	name := "sinks." + s.name
	return tomldoc.Document{
		{Name: name, Entries: slices.Concat(general, entries{t.policy}, s.general)},
		{Name: name + ".mapping", Entries: s.mapping},
		{Name: name + "." + s.kind, Entries: s.keys, Always: true},
	}
}
