package iceberg

import (
	"maps"
	"slices"
	"testing"

	"forebay/internal/test/icebergrows"
	"forebay/sinks/format"
	"forebay/sinks/internal/crosstest"
)

func TestAcrossFormats(t *testing.T) {
	t.Parallel()
	acrossFormats(t, "", crosstest.Seeds{First: 6000, Count: 2})
}

// acrossFormats takes the URL of the real catalog, or "".
func acrossFormats(t *testing.T, url string, seeds crosstest.Seeds) {
	crosstest.Run(t, seeds, crosstest.Sink{Upserts: true, FixedScale: true, New: func(t *testing.T, table crosstest.Table) crosstest.Destination {
		l := newLake(t, url)
		l.settings.AddColumns, l.settings.Compression = true, format.None
		if table.Upsert {
			decodeKeys(t, l.settings, `mode = "upsert", deleteOnNil = true, absent = "reset"`)
			l.settings.Key = table.Key
		}
		return crosstest.Destination{NewSink: l.settings.New, Read: func() crosstest.Content {
			return crosstest.Content{
				Rows: icebergrows.LiveRows(t, l.read(), func(file []byte) []crosstest.Row { return crosstest.ParquetRows(t, file) }),
				Raw:  slices.Collect(maps.Values(crosstest.Files(t, icebergrows.Path(l.metadata().Location)))),
			}
		}}
	}})
}
