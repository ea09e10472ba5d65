// Package kinds lists the kinds of sink that are built into this version of Forebay.
// To add a kind, create a package for it and add one line to [All]. sinks/DESIGN.md describes the
// steps.
package kinds

import (
	"slices"
	"strings"

	"forebay/sinks"
	"forebay/sinks/file"
	"forebay/sinks/internal/kind/azure"
	"forebay/sinks/internal/kind/clickhouse"
	"forebay/sinks/internal/kind/gcs"
	"forebay/sinks/internal/kind/hdfs"
	"forebay/sinks/internal/kind/iceberg"
	"forebay/sinks/internal/kind/opensearch"
	"forebay/sinks/internal/kind/webhook"
	"forebay/sinks/kafka"
	"forebay/sinks/mysql"
	"forebay/sinks/postgres"
	"forebay/sinks/s3"
	"forebay/sinks/sqlite"
	"forebay/sinks/stdout"
)

// All returns the kinds in the order in which messages name them. Messages that need an example
// use the first.
func All() []sinks.Kind {
	return []sinks.Kind{
		file.Kind(),
		sqlite.Kind(),
		postgres.Kind(),
		mysql.Kind(),
		kafka.Kind(),
		s3.Kind(),
		hdfs.Kind(),
		gcs.Kind(),
		azure.Kind(),
		iceberg.Kind(),
		webhook.Kind(),
		opensearch.Kind(),
		clickhouse.Kind(),
		stdout.Kind(),
	}
}

// Planned returns nothing.
//
// Deprecated: [All] has every kind that was planned.
func Planned() []string { return nil }

// Find looks a kind up by its name, or else by the name that another tool has for it.
func Find(name string) (sinks.Kind, bool) {
	all, name := All(), strings.ToLower(name)
	i := slices.IndexFunc(all, func(k sinks.Kind) bool { return k.Name == name })
	if i < 0 {
		i = slices.IndexFunc(all, func(k sinks.Kind) bool { return slices.Contains(k.Aliases, name) })
	}
	if i < 0 {
		return sinks.Kind{}, false
	}
	return all[i], true
}
