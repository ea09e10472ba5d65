package datafile

import (
	"fmt"
	"maps"
	"slices"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/internal/bykey"
)

// Settings contains the settings for columns, partitions and files. The zero value is valid.
type Settings struct {
	ModeKeys

	// PartitionBy specifies the partitions of a new table in Spark's syntax: "days(at)",
	// "bucket(16, id)".
	PartitionBy []string `toml:"partitionBy,omitempty" since:"0.4"`
	// Types specifies the Iceberg types of new columns.
	Types map[string]string `toml:"types,omitempty" since:"0.4"`
	// AddColumns adds the columns that the table lacks, and widens those that are too narrow.
	AddColumns bool `toml:"addColumns" since:"0.4"`
	// AddColumnsStated is true if the configuration sets addColumns explicitly. An explicit false
	// means that unstored fields are intended.
	AddColumnsStated bool `toml:"-" json:"-" stated:"addColumns"`
	// Compression defaults to the codec in the table's properties, or to zstd if they have none.
	Compression format.Compression `toml:"compression,omitempty" since:"0.4"`
	// RowGroupBytes limits the total size of the unwritten row groups, and separately the total
	// size of the files that are buffered in memory. 0 means 32 MiB.
	RowGroupBytes setting.Size `toml:"rowGroupBytes,omitempty" since:"0.4"`
	// ExactColumns stores a number that does not fit its column as text in a second column. If it
	// is nil, the sink does so only for types that it has guessed, and raises a notice.
	ExactColumns *bool `toml:"exactColumns,omitempty" since:"0.5"`
	// IgnoreProperties lists the table's write.* properties that need no notice.
	IgnoreProperties []string `toml:"ignoreProperties,omitempty" since:"0.5"`

	foldsNames bool
}

// FoldNewColumns makes the names of new columns and members lowercase, as S3 Tables requires. It
// does not affect how fields are matched. It must be called before [New].
func (s *Settings) FoldNewColumns() { s.foldsNames = true }

// Validate reports the errors that can be detected without compiling the mapping. [New] reports the
// others.
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	s.validateMode(setup.Mapping.HasFields(), report)
	bykey.ValidateDeletes(s.SoftDelete, s.DeleteOnNil, &setup.Mapping, report)
	if s.Compression != "" {
		setting.OneOf(report, "compression", s.Compression, format.None, format.Zstd, format.Snappy, format.Gzip)
	}
	_, err := format.NewTable(format.TableConfig{RowGroupBytes: s.RowGroupBytes})
	sinks.EachSetting(err, func(key string, reason error) { report(key, "%v", reason) })
}

// NamedColumns lists the columns to which the settings refer. See [sinks.ColumnSettings].
func (s *Settings) NamedColumns() []string {
	names := slices.Sorted(maps.Keys(s.Types))
	names = append(names, s.Key...)
	if s.Version != "" {
		names = append(names, s.Version)
	}
	for _, text := range s.PartitionBy {
		if t, err := parseTerm(text); err == nil {
			names = append(names, t.column)
		}
	}
	return names
}

// TakeColumnsOf copies from other the settings that change with the mapping.
func (s *Settings) TakeColumnsOf(other *Settings) {
	s.Types = other.Types
	s.AddColumns = other.AddColumns
	s.AddColumnsStated = other.AddColumnsStated
	s.PartitionBy = other.PartitionBy
	s.Absent = other.Absent
	s.IgnoreEventKey = other.IgnoreEventKey
	s.ExactColumns = other.ExactColumns
	s.SoftDelete = other.SoftDelete
}

func badKey(key, text string, args ...any) error {
	return &sinks.SettingError{Key: key, Err: fmt.Errorf(text, args...)}
}
