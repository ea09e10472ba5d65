package expiry

import (
	"fmt"
	"path"
	"slices"
	"testing"

	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/state"
)

func TestFilesAreComparedByTheirWholePaths(t *testing.T) {
	for kept, want := range map[string]string{
		"s3://b/t/data/day=1/part-0.parquet":     "[day=2]",
		"s3a://b/t//data/day%3D1/part-0.parquet": "[day=2]",
		"s3://b/t/data/day=3/part-0.parquet":     "[day=1 day=2]",
		"/mnt/link/data/day=1/part-0.parquet":    "[]",
	} {
		c := (&sweeper{now: &state.View{Metadata: &catalog.Metadata{Location: "s3://b/t"}}}).newCandidates()
		c.add("s3://b/t/data/day=1/part-0.parquet")
		c.add("s3://b/t/data/day=2/part-0.parquet")
		c.spare(kept)
		var folders []string
		for location := range c.all {
			folders = append(folders, path.Base(path.Dir(location)))
		}
		slices.Sort(folders)
		if fmt.Sprint(folders) != want || c.count != len(folders) || c.isInside("s3://b/t/data/../../other/f") {
			t.Errorf("beside %s, the candidates are in %v, want %s", kept, folders, want)
		}
	}
}

func TestBothSpellingsOfALocalFolderAreInside(t *testing.T) {
	for _, table := range []string{"file:///w/t", "file:/w/t"} {
		c := (&sweeper{now: &state.View{Metadata: &catalog.Metadata{Location: table}}}).newCandidates()
		for location, want := range map[string]bool{
			"file:///w/t/metadata/m0.avro": true, "file:/w/t/metadata/m0.avro": true,
			"file://host/w/t/metadata/m0.avro": false, "s3://b/w/t/metadata/m0.avro": false, "file:/w/other/metadata/m0.avro": false,
		} {
			if c.isInside(location) != want {
				t.Errorf("%s is inside %s: got %v", location, table, !want)
			}
		}
	}
}
