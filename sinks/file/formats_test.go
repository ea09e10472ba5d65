package file_test

import (
	"strings"
	"testing"

	"forebay/sinks/file"
	"forebay/sinks/internal/crosstest"
	"forebay/sinks/lines"
)

func TestAcrossFormats(t *testing.T) {
	t.Run("parquet", func(t *testing.T) {
		crosstest.Run(t, crosstest.Seeds{First: 1000, Count: 2}, crosstest.Sink{
			Columns: crosstest.StatedColumns, New: directoryOf("parquet", crosstest.ParquetRows),
		})
	})
	t.Run("parquet by schema", func(t *testing.T) {
		crosstest.Run(t, crosstest.Seeds{First: 1500, Count: 2}, crosstest.Sink{
			Columns: crosstest.RecordColumns, New: directoryOf("parquet", crosstest.ParquetRows),
		})
	})
	t.Run("avro", func(t *testing.T) {
		crosstest.Run(t, crosstest.Seeds{First: 2500, Count: 2}, crosstest.Sink{
			Columns: crosstest.StatedColumns, New: directoryOf("avro", crosstest.AvroRows),
		})
	})
	t.Run("avro by schema", func(t *testing.T) {
		crosstest.Run(t, crosstest.Seeds{First: 2700, Count: 2}, crosstest.Sink{
			Columns: crosstest.RecordColumns, New: directoryOf("avro", crosstest.AvroRows),
		})
	})
	t.Run("csv", func(t *testing.T) {
		crosstest.Run(t, crosstest.Seeds{First: 2000, Count: 2}, crosstest.Sink{
			Columns: crosstest.StatedColumns, New: directoryOf("csv", crosstest.CSVRows), BytesAsBase64: true,
		})
	})
}

func directoryOf(format lines.Format, rowsOf func(*testing.T, []byte) []crosstest.Row) func(*testing.T, crosstest.Table) crosstest.Destination {
	return func(t *testing.T, _ crosstest.Table) crosstest.Destination {
		settings := file.Kind().Defaults().(*file.Settings)
		settings.Dir, settings.Format = t.TempDir(), format
		return crosstest.Destination{NewSink: settings.New, Read: func() (all crosstest.Content) {
			for path, content := range crosstest.Files(t, settings.Dir) {
				all.Raw = append(all.Raw, content)
				if strings.HasSuffix(path, "."+string(format)) {
					all.Rows = append(all.Rows, rowsOf(t, content)...)
				}
			}
			return all
		}}
	}
}
