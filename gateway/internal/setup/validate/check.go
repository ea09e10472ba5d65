package validate

import (
	"maps"
	"path/filepath"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/base/auth"
	"forebay/internal/base/certs"
	"forebay/internal/base/dirs"
	"forebay/internal/base/kafkaauth"
	"forebay/internal/base/systemd"
	"forebay/replicate/peer"
	"forebay/sinks"
)

// Load reads a configuration and checks it, without changing anything. Besides the rules of
// package config, it finds:
//   - certificates that cannot be read,
//   - mappings that do not compile,
//   - settings that a sink does not accept,
//   - two sinks with one destination.
//
// The error is a config.Problems with every problem and its line. If the file cannot be read, the
// error is that of the operating system.
func Load(path string, kinds config.Kinds) (*config.File, error) {
	return Check(config.Load(path, kinds))
}

// Check adds this package's findings to the known problems. f is nil if the file did not parse.
func Check(f *config.File, known error) (*config.File, error) {
	if f == nil {
		return nil, known
	}
	known = f.Check(known, func(report config.Report) { f.CheckHiddenFiles(systemd.OwnSandbox(), report) })
	err := f.Check(known, func(report config.Report) {
		checkCertificates(f, report)
		destinations := map[string][]string{}
		for _, name := range slices.Sorted(maps.Keys(f.Sinks)) {
			if f.CheckSinkFiles(name, report) {
				checkSink(name, f.Sinks[name], destinations, report)
			}
			checkOutsideDataDir(name, f.Sinks[name], f.Node.DataDir, report)
		}
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// checkCertificates loads the certificates and keys of each table that names some.
func checkCertificates(f *config.File, report config.Report) {
	try := func(table string, load func() error) {
		if err := f.CheckTLS(table, load); err != nil {
			report(table, "%v", err)
		}
	}
	if c := f.Node.TLS; c != nil {
		try("node.tls", func() error { _, err := certs.ReadPair(c.Cert, c.Key); return err })
	}
	for _, from := range f.KafkaSources() {
		try(from.Key("kafka.tls"), func() error { _, err := from.Kafka.TLS.Load(); return err })
		try(from.Key("kafka.sasl"), func() error { return kafkaauth.Check(from.Kafka.SASL) })
	}
	checkRegistries(f, try)
	if k := f.Cluster; k != nil && k.TLS != nil {
		files := peer.TLSFiles{Cert: k.TLS.Cert, Key: k.TLS.Key, CA: k.TLS.CA}
		try("cluster.tls", func() error { return files.Check(f.Node.Gateway, f.Node.ID) })
	}
}

// receiverCertificates warns of HTTP receivers that could not listen. That makes no file invalid,
// because a running receiver keeps its old certificate.
func receiverCertificates(f *config.File) (warnings []Warning) {
	for _, from := range f.HTTPSources() {
		if c := from.HTTP.TLS; c != nil {
			if _, err := certs.ReadPair(c.Cert, c.Key); err != nil {
				warnings = append(warnings, Warning{Text: from.Key("http.tls") + ": the node cannot start with this certificate: " + err.Error()})
			}
		}
	}
	return warnings
}

// checkSink checks the mapping, then the settings, then that no other sink has the same
// destination. destinations maps the destinations seen so far to their sinks.
func checkSink(name string, c config.Sink, destinations map[string][]string, report config.Report) {
	mapper, err := sinkbuild.Mapper(c.Mapping)
	if err != nil {
		sinks.EachSetting(err, report.Under("sinks."+name+".mapping").Failure)
		if mapper = sinkbuild.PlaceholderMapper(c); mapper == nil {
			return
		}
	}
	destination, err := sinkbuild.CheckSettings(c, mapper)
	sinks.EachSetting(err, func(key string, err error) { // a DSN may name files too
		report.Under("sinks."+name+"."+c.Kind()).Failure(key, systemd.OwnSandbox().ExplainRead(err))
	})
	if destination == "" {
		return
	}
	own, apart := "destination", []string(nil)
	if n := c.Neighbours; n != nil {
		own, apart = "topics or its own destination", n.Apart
	}
	if rival := lastExcept(destinations[destination], apart); rival != "" {
		report(destinationKey(name, c), "writes to the same destination as sinks.%s (%s): give each sink its own %s", rival, destination, own)
	}
	destinations[destination] = append(destinations[destination], name)
}

// lastExcept returns the last of some names that is not in a sorted list, or "".
func lastExcept(names, sorted []string) string {
	for _, name := range slices.Backward(names) {
		if _, listed := slices.BinarySearch(sorted, name); !listed {
			return name
		}
	}
	return ""
}

// destinationKey returns the key that names a sink's destination, or else the table of its kind.
func destinationKey(name string, c config.Sink) string {
	table := "sinks." + name + "." + c.Kind()
	if key := c.Place().Key; key != "" {
		return table + "." + key
	}
	return table
}

// checkOutsideDataDir refuses a destination inside the data directory. Its files would take the
// log's space, and a consumer that removes them could remove the log's files too.
func checkOutsideDataDir(name string, c config.Sink, dataDir string, report config.Report) {
	path := c.Place().Path
	if path == "" || dataDir == "" {
		return
	}
	if dirs.Contains(dataDir, path) {
		data, _ := filepath.Abs(dataDir) // Contains has resolved it
		report(destinationKey(name, c), "is inside node.dataDir (%s), which is reserved for the log: choose a location outside that directory", data)
	}
}

// checkRegistries loads the certificates of each registry.
func checkRegistries(f *config.File, try func(table string, load func() error)) {
	for _, name := range slices.Sorted(maps.Keys(f.Registries)) {
		try("registries."+name+".tls", func() error { _, err := f.Registries[name].TLS.Load(); return err })
		try("registries."+name+".oauth", func() error { return auth.CheckOAuth(f.Registries[name].OAuth) })
	}
}
