package iceberg

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"forebay/internal/base/setting"
	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/expiry"
	"forebay/sinks/internal/kind/iceberg/fanout"
	"forebay/sinks/internal/kind/iceberg/state"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/internal/kind/iceberg/upsert"
	"forebay/sinks/internal/kind/iceberg/warehouse"
	"forebay/sinks/internal/mapped"
)

// Kind describes the Iceberg sink.
func Kind() sinks.Kind {
	return sinks.Kind{
		Name:              "iceberg",
		Guarantee:         sinks.ExactlyOnce,
		TakesRuns:         true,
		OmitsEmptyBatches: true,
		TypedRows:         true,
		WantsLargeFiles:   true,
		GatherTime:        time.Minute,
		Defaults:          func() sinks.Settings { return defaults() },
		Example:           example,
	}
}

const example = `[sinks.events]
topics = ["events"]  # without this key, the sink receives every topic
gather = { time = "1m", bytes = "256MiB" }  # each lane commits when it reaches either limit

[sinks.events.mapping]
fields  = "json"   # creates a column for each field of a record
rest    = "_rest"  # stores the values that do not fit any column
columns = [{ name = "kafka_time", value = "timestamp", type = "timestamp" }]

[sinks.events.iceberg]
catalog       = "http://localhost:8181"
table         = "db.events"           # or a table for each topic: "db.{topic}"
partitionBy   = ["days(kafka_time)"]  # or use a field: "days(at)", "bucket(16, user)", "country"
addColumns    = true                  # adds columns when new fields appear
keepSnapshots = "24h"                 # expires older snapshots and deletes their files
compact       = true                  # merges small files
# warehouse   = "lake"                # if the catalog has several warehouses
# To authenticate with the catalog, set token, oauth or sigv4.
# By default, the sink accesses the storage with credentials that the catalog provides.
`

// These aliases have distinct names, so that Settings can embed all three types.
type (
	// CatalogKeys specify the catalog's address and authentication.
	CatalogKeys = catalog.Access
	// StorageKeys specify how to access the table's files.
	StorageKeys = warehouse.Access
	// RowKeys specify how rows are written.
	RowKeys = datafile.Settings
)

// Settings is the table [sinks.NAME.iceberg]. docs/reference/sinks/iceberg.md explains the keys.
type Settings struct {
	CatalogKeys

	Table         string            `toml:"table" since:"0.4"`
	Create        bool              `toml:"create" since:"0.4"`
	Location      string            `toml:"location,omitempty" since:"0.4"`
	Properties    map[string]string `toml:"properties,omitempty" since:"0.4"`
	WarnSnapshots int               `toml:"warnSnapshots" since:"0.4"`

	Ledger      string `toml:"ledger,omitempty" since:"0.6"`
	MergeTables bool   `toml:"mergeTables,omitempty" since:"0.7"`

	KeepSnapshots sinks.Duration `toml:"keepSnapshots,omitempty" since:"0.5"`
	Compact       bool           `toml:"compact,omitempty" since:"0.5"`
	Deletes       Deletes        `toml:"deletes,omitempty" since:"0.5"`

	// SetGatherTime sets these fields.
	GatherTime   sinks.Duration `toml:"-" json:"-"`
	GatherStated bool           `toml:"-" json:"-"`

	RowKeys
	StorageKeys
}

var _ sinks.ColumnSettings = (*Settings)(nil)

// defaults returns the default settings. The default of warnSnapshots is high enough for three
// lanes that expire their snapshots daily and keep one day of them.
func defaults() *Settings { return &Settings{Create: true, WarnSnapshots: 10_000} }

// Validate implements [sinks.Settings].
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	s.ValidateAccess(report)
	s.ValidateStores(report)
	s.RowKeys.Validate(setup, report)
	s.validateDeletes(report)
	setting.Required(report, "table", s.Table, `"db.events"`)
	s.validateNames(report)
	if _, local := warehouse.LocalPath(s.Location); s.Location != "" && !local && !strings.Contains(s.Location, "://") {
		report("location", `expected the table's full location, such as "s3://lake/db/events"`)
	}
	for _, key := range slices.Sorted(maps.Keys(s.Properties)) {
		if strings.HasPrefix(key, state.OwnPrefix) || (key == "format-version" && s.Properties[key] != "2") {
			report("properties", "%q is set by the sink and cannot be overridden; remove it", key)
		}
	}
	setting.Within(report, "warnSnapshots", s.WarnSnapshots, 1, 100_000, "1", "100000")
	if s.KeepSnapshots != 0 {
		setting.Within(report, "keepSnapshots", s.KeepSnapshots, sinks.Duration(time.Second), math.MaxInt64, "1s", "")
	}
}

func (s *Settings) destination() string {
	if s.Catalog == "" || s.Table == "" {
		return ""
	}
	_, place, _ := strings.Cut(s.URL(), "://")
	if s.Warehouse != "" {
		place += "/" + s.Warehouse
	}
	if s.Ledger != "" {
		return "iceberg:" + place + "/" + s.Table + "?ledger=" + s.Ledger
	}
	return "iceberg:" + place + "/" + s.Table
}

// Place implements [sinks.Settings].
func (s *Settings) Place() sinks.Place { return sinks.Place{Key: "table", Shared: true} }

// WithColumnsOf implements [sinks.ColumnSettings].
func (s *Settings) WithColumnsOf(other sinks.Settings) sinks.Settings {
	next := *s
	next.TakeColumnsOf(&other.(*Settings).RowKeys)
	return &next
}

// Check implements [sinks.Settings].
func (s *Settings) Check(ctx context.Context, env sinks.Env) (destination string, err error) {
	_, err = datafile.New(&s.RowKeys, env)
	if s.hasPattern() {
		_, invalid := s.newRouter(env.Mapper)
		err = errors.Join(err, invalid)
	}
	return s.destination(), errors.Join(err, s.CheckLogin(), s.CheckStores(ctx, env))
}

// New implements [sinks.Settings].
func (s *Settings) New(env sinks.Env) (sinks.Sink, error) {
	env.Logger = cmp.Or(env.Logger, slog.New(slog.DiscardHandler))
	if s.hasPattern() {
		return s.newTableSet(env)
	}
	name, err := catalog.ParseName(s.Table)
	if err != nil {
		return nil, &sinks.SettingError{Key: "table", Err: err}
	}
	rest, err := catalog.New(&s.CatalogKeys, env, name)
	if err != nil {
		return nil, err
	}
	sink, err := s.newSink(env, rest, fanout.NewPool())
	if err != nil {
		return nil, err
	}
	return sink, nil
}

func (s *Settings) newSink(env sinks.Env, rest *catalog.Client, pool *fanout.Pool) (*Sink, error) {
	rows, err := s.newWriter(env)
	if err != nil {
		return nil, err
	}
	sink := &Sink{
		settings: s,
		env:      env,
		rows:     rows,
		mapping:  mapped.Describe(env.Mapper),
		table:    s.newTable(env, rest, pool),
	}
	sink.passBytes = passBytes
	sink.filters = upsert.NewFilters()
	sink.runInterval = cmp.Or(time.Duration(s.GatherTime), time.Minute)
	sink.reportTo(new(notice.Set))
	sink.notices.Follow(sink.standingNotices)
	return sink, nil
}

func (s *Settings) newWriter(env sinks.Env) (*datafile.Writer, error) {
	rowKeys := s.RowKeys
	if s.Service() == catalog.S3Tables {
		rowKeys.FoldNewColumns()
	}
	return datafile.New(&rowKeys, env)
}

func (s *Settings) newTable(env sinks.Env, rest *catalog.Client, pool *fanout.Pool) *table {
	return &table{
		name:          s.Table,
		catalog:       rest,
		files:         tablefile.NewStore(warehouse.New(&s.StorageKeys, env, rest.Vended), pool),
		pool:          pool,
		logger:        env.Logger,
		warnSnapshots: s.WarnSnapshots,
		service:       s.Service(),
		expiry:        expiry.Expirer{Keep: time.Duration(s.KeepSnapshots)},
	}
}
