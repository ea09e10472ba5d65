package connect

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"golang.org/x/text/encoding/charmap"
)

// ReadWorker reads a worker's properties, its environment variables, its service in a Compose file, or Strimzi's
// KafkaConnect resource. NAME=FILE selects one of several services or resources.
func ReadWorker(source string) (*Connector, error) {
	name, path := cutName(source)
	f, err := openSource(path)
	if err != nil {
		return nil, err
	}
	worker, err := f.worker(name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	worker.Name, worker.IsLocal = "worker", true
	return &worker, nil
}

func (f sourceFile) worker(name string) (Connector, error) {
	all, err := f.workers()
	if err == nil && name != "" {
		all, err = selected(all, name, "worker")
	}
	switch {
	case err != nil:
		return Connector{}, err
	case len(all) == 0:
		return Connector{}, errors.New("found no worker: expected properties with bootstrap.servers, key.converter or value.converter and without connector.class, " +
			"environment variables such as CONNECT_BOOTSTRAP_SERVERS, a Compose service with such variables, or Strimzi's KafkaConnect")
	case slices.ContainsFunc(all, func(other Connector) bool { return !maps.Equal(relevantSettings(other), relevantSettings(all[0])) }):
		return Connector{}, fmt.Errorf("it has workers with different settings (%s): select one with --connect-worker NAME=FILE", namesOf(all))
	}
	return all[0], nil
}

var relevantToSinks = regexp.MustCompile(`^(bootstrap\.servers|(key|value)\.converter|consumer\.|producer\.)`)

// relevantSettings leaves out what differs between the workers of one cluster.
func relevantSettings(worker Connector) map[string]string {
	settings := maps.Clone(worker.Settings)
	maps.DeleteFunc(settings, func(key, _ string) bool { return !relevantToSinks.MatchString(key) })
	return settings
}

func isWorker(settings map[string]string) bool {
	return settings["connector.class"] == "" && settings["bootstrap.servers"]+settings["key.converter"]+settings["value.converter"] != ""
}

func (f sourceFile) workers() ([]Connector, error) {
	if f.isJSON() || f.isYAML() {
		documents, err := f.documents()
		if err != nil {
			return nil, err
		}
		return f.workersIn(documents)
	}
	settings, err := parseProperties(f.raw, charmap.ISO8859_1)
	if isWorker(settings) {
		return []Connector{{Settings: settings}}, nil
	}
	if !workerVariable.Match(f.text) {
		return nil, err
	}
	variables, err := parseEnvironment(string(f.text))
	if err != nil {
		return nil, err
	}
	return container{variables: variables}.workers()
}

func (f sourceFile) workersIn(documents []*tree) ([]Connector, error) {
	all, err := strimziWorkers(documents)
	if err != nil {
		return nil, err
	}
	for _, document := range documents {
		if settings, _ := document.settings((*tree).text); isWorker(settings) {
			all = append(all, Connector{Settings: settings})
		}
		found, err := f.composeWorkers(document)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}
