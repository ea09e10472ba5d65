// Package connect translates the configurations of Kafka Connect's sink connectors into receivers and sinks, for
// `forebay init --from-connect`. It only reads from Connect and from Kafka.
//
// Every setting is translated, listed as irrelevant or ignored, or refused, and a refused setting refuses its whole connector.
// DESIGN.md explains how a chain of transforms becomes one mapping.
package connect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/tomldoc"
)

// Options are the arguments of [Translate].
type Options struct {
	Connectors []Connector
	// Worker has the worker's properties, or is nil.
	Worker *Connector
	// Brokers replaces bootstrap.servers, CA the trust store, and SASL the login, unless they are empty. TLS turns TLS on.
	Brokers []string
	TLS     bool
	CA      string
	SASL    *tomldoc.Entry
	// IgnoredSettings lists settings to treat as if no connector and no worker had them.
	IgnoredSettings []string
	// Load checks a configuration without its node. Its error matches config.Problems if the configuration is invalid.
	Load func(Draft) (*config.File, error)
}

// Draft is a configuration without its node.
type Draft struct {
	Document tomldoc.Document
	// Secrets has the content of each file that the document refers to, by its name.
	Secrets map[string]string
	// StandIns has a valid value for each environment variable, for checking the document.
	StandIns map[string]string
}

// Report says what has become of one connector.
type Report struct {
	Name  string `json:"name"`
	Class string `json:"class"`
	// IsSource is true for a connector without topics, which stays in Connect.
	IsSource bool `json:"source,omitempty"`
	// Refusals lists the settings because of which the connector was not imported.
	Refusals []Refusal `json:"refusals,omitempty"`
	// Group, Receiver and Sinks are set if the connector was imported.
	Group    string   `json:"group,omitempty"`
	Receiver string   `json:"receiver,omitempty"`
	Sinks    []string `json:"sinks,omitempty"`
	// Translated and Irrelevant list the connector's other settings.
	Translated []string `json:"translated,omitempty"`
	Irrelevant []string `json:"irrelevant,omitempty"`
	// Ignored lists the settings that the connector does not read, even if it was refused.
	Ignored []Ignored `json:"ignored,omitempty"`
	// Differences says where Forebay's output can differ from the connector's, and what the operator has to do.
	Differences []string `json:"differences,omitempty"`
	// CommitsEarly is true if the group's offsets can be ahead of the destination.
	CommitsEarly bool `json:"commitsEarly,omitempty"`
}

// IsImported reports whether the configuration has the connector.
func (r Report) IsImported() bool { return !r.IsSource && len(r.Refusals) == 0 }

// Refusal names a setting that cannot be translated.
type Refusal struct {
	Setting string `json:"setting"`
	Reason  string `json:"reason"`
}

// Translate returns the configuration for the connectors that can be imported, and a report for each connector.
// It samples each topic, because Connect's behavior depends on the types of the records' fields.
func Translate(ctx context.Context, o Options) (Draft, []Report, error) {
	shared := newInstallation(o)
	all := make([]*translation, len(o.Connectors))
	for i, c := range o.Connectors {
		all[i] = shared.begin(c)
	}
	// A refused connector is translated too, to find its other refusals. It comes last, because shared files keep their first name.
	supported := slices.Concat(imported(all), slices.DeleteFunc(slices.Clone(all), func(t *translation) bool { return t.family == nil || !t.isRefused() }))
	sampleAll(ctx, shared, supported)
	if err := context.Cause(ctx); err != nil {
		return Draft{}, nil, err
	}
	for _, t := range supported {
		t.addSinks()
	}
	refuseSharedTables(imported(all))
	draft, err := shared.validDraft(all)
	reports := make([]Report, len(all))
	for i, t := range all {
		reports[i] = t.report()
	}
	return draft, reports, err
}

func imported(all []*translation) []*translation {
	return slices.DeleteFunc(slices.Clone(all), func(t *translation) bool { return t.isSource || t.isRefused() })
}

// validDraft refuses the connectors whose receivers or sinks do not pass the checks of a start.
func (in *installation) validDraft(all []*translation) (Draft, error) {
	for left := imported(all); len(left) > 0; left = imported(all) {
		draft := in.draftOf(left)
		_, err := in.Load(draft)
		problems, isInvalid := errors.AsType[config.Problems](err)
		if !isInvalid {
			return draft, err
		}
		for _, problem := range problems {
			for _, t := range left {
				if t.owns(problem.Key) {
					t.refuse("connector.class", "its translation is not valid: %s: %s", problem.Key, problem.Message)
				}
			}
		}
		if len(imported(all)) == len(left) {
			return Draft{}, fmt.Errorf("%s: %s", problems[0].Key, problems[0].Message)
		}
	}
	return Draft{}, nil
}

// draftOf writes the tables that several connectors share only once.
func (in *installation) draftOf(all []*translation) Draft {
	var document tomldoc.Document
	for _, t := range all {
		for _, table := range t.tables() {
			if !slices.ContainsFunc(document, func(earlier tomldoc.Table) bool { return earlier.Name == table.Name }) {
				document = append(document, table)
			}
		}
	}
	return in.withSecrets(document)
}

func (in *installation) withSecrets(document tomldoc.Document) Draft {
	text, secrets := string(document.Bytes()), maps.Clone(in.secrets)
	maps.DeleteFunc(secrets, func(name, _ string) bool {
		return !strings.Contains(text, fileReference(name)) && !strings.Contains(text, `"`+name+`"`)
	})
	return Draft{Document: document, Secrets: secrets, StandIns: in.standIns}
}
