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

// Settings holds the keys for columns, partitions and files. The zero value works.
type Settings struct {
	ModeKeys

	// PartitionBy gives the partitions of a new table, as in Spark: "days(at)", "bucket(16, id)".
	PartitionBy []string `toml:"partitionBy,omitempty" since:"0.4"`
	// Types states the Iceberg types of new columns.
	Types map[string]string `toml:"types,omitempty" since:"0.4"`
	// AddColumns adds the columns that the table lacks, and widens those that are too narrow.
	AddColumns bool `toml:"addColumns" since:"0.4"`
	// AddColumnsStated is true if the file has that key. With false, unstored fields are then intended.
	AddColumnsStated bool `toml:"-" json:"-" stated:"addColumns"`
	// Compression is by default that of the table's properties, or else zstd.
	Compression format.Compression `toml:"compression,omitempty" since:"0.4"`
	// RowGroupBytes bounds the unwritten row groups together, and also the files that wait in
	// memory. 0 means 32 MiB.
	RowGroupBytes setting.Size `toml:"rowGroupBytes,omitempty" since:"0.4"`
	// ExactColumns keeps a number that does not fit its column in a second one, as text. Unset, that
	// holds for the types that the sink has guessed, with a notice.
	ExactColumns *bool `toml:"exactColumns,omitempty" since:"0.5"`
	// IgnoreProperties lists the table's write.* properties that need no notice.
	IgnoreProperties []string `toml:"ignoreProperties,omitempty" since:"0.5"`

	foldsNames bool
}

// FoldNewColumns gives new columns and members names in lower case, as S3 Tables needs. Fields match
// as they would without it. Call it before [New].
func (s *Settings) FoldNewColumns() { s.foldsNames = true }

// Validate reports the broken rules that show without the compiled mapping. [New] finds the rest.
func (s *Settings) Validate(setup sinks.Setup, report setting.Report) {
	s.validateMode(setup.Mapping.HasFields(), report)
	bykey.ValidateDeletes(s.SoftDelete, s.DeleteOnNil, &setup.Mapping, report)
	if s.Compression != "" {
		setting.OneOf(report, "compression", s.Compression, format.None, format.Zstd, format.Snappy, format.Gzip)
	}
	_, err := format.NewTable(format.TableConfig{RowGroupBytes: s.RowGroupBytes})
	sinks.EachSetting(err, func(key string, reason error) { report(key, "%v", reason) })
}

// NamedColumns lists the columns that the keys name. See [sinks.ColumnSettings].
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
	s.Types, s.AddColumns, s.PartitionBy = other.Types, other.AddColumns, other.PartitionBy
	s.AddColumnsStated, s.Absent, s.IgnoreEventKey = other.AddColumnsStated, other.Absent, other.IgnoreEventKey
	s.ExactColumns, s.SoftDelete = other.ExactColumns, other.SoftDelete
}

func badKey(key, text string, args ...any) error {
	return &sinks.SettingError{Key: key, Err: fmt.Errorf(text, args...)}
}
