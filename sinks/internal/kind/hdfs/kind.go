// Package hdfs implements the sink for the Hadoop Distributed File System, using WebHDFS. It also
// works through HttpFS and Knox.
//
// The package is a driver for package store, which uses it to deliver batches exactly once. Because
// HDFS makes a file visible while it is still being written, the driver writes each file under a
// temporary name, syncs it, and then renames it. DESIGN.md explains why a crash at any step is
// safe.
package hdfs

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

// Kind describes the HDFS sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:            "hdfs",
		Aliases:         []string{"webhdfs", "httpfs", "hadoop"},
		Guarantee:       sinks.ExactlyOnce,
		TakesRuns:       true,
		Speculates:      true,
		TypedRows:       true,
		WantsLargeFiles: true,
		Defaults:        func() sinks.Settings { return defaults() },
		Example:         example,
	}
}

const example = `[sinks.lake]
topics = ["events"]  # without this key, the sink receives every topic
gather = { time = "5m", bytes = "256MiB" }  # fewer, larger files reduce NameNode load

[sinks.lake.hdfs]
nameNodes   = ["http://localhost:9870"]  # the HTTP address of each NameNode, or of HttpFS
dir         = "/data/clicks"             # must be used only by this sink
user        = "forebay"
format      = "parquet"                  # jsonl, csv, raw, parquet or avro
compression = "zstd"                     # none, gzip or zstd; parquet adds snappy; avro has deflate, snappy and zstd
encoding    = "utf8"                     # utf8 or json; use base64 for binary records
path        = "dt={day}"
# kerberos  = { keytab = "/etc/forebay/forebay.keytab" }
`

// Settings is the table [sinks.NAME.hdfs]. docs/reference/sinks/hdfs.md explains the keys.
type Settings struct {
	Dir      string `toml:"dir" since:"0.4"`
	StateDir string `toml:"stateDir,omitempty" since:"0.4"`
	Access
	storekind.Files
}

var (
	_ sinks.ColumnSettings  = (*Settings)(nil)
	_ sinks.OverlapSettings = (*Settings)(nil)
)

func defaults() *Settings {
	return &Settings{Access: Access{Umask: defaultUmask}, Files: storekind.DefaultFiles()}
}

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	if len(s.NameNodes) == 0 {
		setting.Required(report, "nameNodes", "", `["http://nn1.example.com:9870"]`)
	}
	setting.Required(report, "dir", s.Dir, `"/data/clicks"`)
	if err := checkDir(s.Dir); err != nil {
		report("dir", "%v", err)
	} else if strings.Contains(s.Dir, "%Y") || strings.Contains(s.Dir, "{") {
		report("dir", `does not support placeholders; to create folders by time or topic, use path, such as "dt={day}"`)
	}
	if err := checkDir(s.StateDir); err != nil {
		report("stateDir", "%v", err)
	} else if s.StateDir != "" && s.Dir != "" && strings.HasPrefix(withSlash(s.StateDir), withSlash(s.Dir)) {
		report("stateDir", "%q is inside dir, so programs that load the data would read the state files too; use a separate directory", s.StateDir)
	}
	if strings.Contains(placeholder.ReplaceAllString(s.Path, ""), ":") {
		report("path", "HDFS does not allow colons in names; use a dash instead")
	}
	s.ValidateAccess(report)
	s.ValidateFiles(setup, report)
}

var placeholder = regexp.MustCompile(`\{[^}]*\}`)

func withSlash(dir string) string { return strings.TrimSuffix(dir, "/") + "/" }

// destination does not depend on the order of the NameNodes.
func (s *Settings) destination() string {
	if len(s.NameNodes) == 0 || s.Dir == "" {
		return ""
	}
	address, err := parseAddress(slices.Min(s.NameNodes))
	if err != nil {
		return ""
	}
	return "hdfs:" + strings.ToLower(address.Host) + address.Path + withSlash(s.Dir)
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "dir", Shared: true} }

// WithColumnsOf implements [sinks.ColumnSettings]. types and addColumns change with the mapping.
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	next := *s
	next.Layout = s.Layout.WithColumnsOf(other.(*Settings).Layout)
	return &next
}

// Check implements [sinks.Settings].
func (s *Settings) Check(_ context.Context, env sinks.Env) (destination string, err error) {
	return s.destination(), errors.Join(s.CheckFiles(env), s.CheckLogin(env))
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	fs, err := newFileSystem(&s.Access, env)
	if err != nil {
		return nil, err
	}
	cfg := store.Config{Store: newFolder(fs, s.Dir, cmp.Or(s.StateDir, s.Dir)), Destination: s.destination(), FolderKey: "dir"}
	if s.StateDir != "" {
		cfg.State = newFolder(fs, s.StateDir, s.StateDir)
	}
	return s.NewSink(env, cfg)
}
