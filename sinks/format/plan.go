package format

import (
	"context"
	"slices"

	"forebay/internal/base/preflight"
	"forebay/internal/record"
	"forebay/sinks"
)

// Plan implements [preflight.Checker] for a sink that writes files.
func (f *Format) Plan(ctx context.Context, sample preflight.Sample, into *preflight.SinkPlan) error {
	first := record.BatchID{Seq: 1}
	if f.path == nil {
		into.SamplePath = f.Name(first, 0, File{})
	}
	rows, omitsFields := f.newRows(), f.watched != nil && f.following == nil && f.rest == nil
	mapper := f.Preview().Mapper
	for _, rec := range sample.Records {
		if _, err := sinks.ApplyAll(ctx, mapper, &rec, &rows); err != nil {
			return err
		}
		for i := range rows.List {
			row := &rows.List[i]
			if f.path != nil {
				if folder, refused := f.path.Append(nil, row); refused == nil {
					into.SamplePath = f.Name(first, 0, File{Folder: string(folder), Number: 1})
				}
			}
			for _, field := range row.Fields {
				if name := string(field.Name); omitsFields && !slices.Contains(into.Omitted, name) {
					into.Omitted = append(into.Omitted, name)
				}
			}
		}
	}
	return nil
}
