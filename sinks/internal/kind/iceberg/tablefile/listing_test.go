package tablefile

import (
	"testing"

	"github.com/apache/iceberg-go"
)

type lowercaseFormat struct{ iceberg.DataFile }

func (lowercaseFormat) FileFormat() iceberg.FileFormat { return "parquet" }

func TestTheNameOfAFormatMayHaveAnyCase(t *testing.T) {
	file, err := iceberg.NewDataFileBuilder(iceberg.NewPartitionSpec(), iceberg.EntryContentData, "data/a.parquet",
		iceberg.ParquetFile, nil, nil, nil, 10, 100)
	if err != nil {
		t.Fatal(err)
	}
	listed, err := partitions{}.describe(lowercaseFormat{file.Build()}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := (&DataFile{File: listed}).CheckWritable(); err != nil {
		t.Fatal(err)
	}
}
