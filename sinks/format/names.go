package format

import (
	"fmt"
	"path"
	"strings"

	"forebay/internal/record"
	"forebay/sinks/lines"
)

const batchPrefix = "batch-"

// File is one file of a batch.
type File struct {
	// Folder is the file's partition, with slashes. It is "" if there is no path.
	Folder string
	// Number counts the batch's files from 1, in the order of their first records.
	Number int
}

// Name returns the path of a file from the sink's folder, with slashes. A revision above 0 gives
// new file names to a batch that is written again.
//
//	[<folder>/]batch-<lane>-<20 digits>[.r<revision>][.<number>].<format>[.gz|.zst]
//
// The number keeps two folders apart on a file system that ignores case. Without a folder, only the
// files for the further Avro schemas of a batch have a number.
func (f *Format) Name(id record.BatchID, revision int, file File) string {
	return stemOf(id, revision, file) + suffixOf(f.cfg.Format, f.cfg.Compression)
}

func stemOf(id record.BatchID, revision int, file File) string {
	name := batchPrefix + id.String()
	if revision > 0 {
		name += fmt.Sprint(".r", revision)
	}
	if file.Folder != "" {
		name = fmt.Sprintf("%s/%s.%d", file.Folder, name, file.Number)
	} else if file.Number > 1 {
		name += fmt.Sprint(".", file.Number)
	}
	return name
}

func suffixOf(form lines.Format, compression Compression) string {
	suffix := "." + string(form)
	if form == Parquet || form == avro {
		return suffix
	}
	return suffix + map[Compression]string{Gzip: ".gz", Zstd: ".zst"}[compression]
}

// NamesFolder tells whether a text from outside Forebay names a batch's file with its folder.
// The name may stand in the query of a URL, where the slash is escaped.
func NamesFolder(text string) bool {
	return strings.Contains(text, "/"+batchPrefix) || strings.Contains(text, "%2F"+batchPrefix)
}

// BatchOf tells which batch a file belongs to, whatever its folder and its format.
func BatchOf(name string) (record.BatchID, bool) {
	rest, ok := strings.CutPrefix(path.Base(name), batchPrefix)
	if !ok {
		return record.BatchID{}, false
	}
	text, _, dotted := strings.Cut(rest, ".")
	id, err := record.ParseBatchID(text)
	return id, dotted && err == nil && id.String() == text
}
