package format

import (
	"bytes"
	"context"
	"iter"
	"maps"
	"path"
	"slices"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks/lines"
)

const (
	// groupDigits is the number of final digits in which the batches of one lookup may differ.
	groupDigits = 2
	// maxLocated bounds the memory of a locator. A check of more files lists the destination.
	maxLocated = 1 << 19
)

// locator computes the names of each batch's files from the batch's records, so that an audit can find
// those files without listing the whole destination.
type locator struct {
	*Format
	findFiles readback.FindFilesFunc
	batches   map[record.BatchID]*locatedBatch
	// files counts the folders of all batches.
	files int
}

// locatedBatch is what the records of one batch say about its files.
type locatedBatch struct {
	// numbers has the [File.Number] of each folder.
	numbers map[string]int
	// unread counts the expected rows, less those that have been read.
	unread int
	// mayBeElsewhere is true if the sink may have chosen other folders or numbers.
	mayBeElsewhere bool
}

// expectedRecord is what an audit expects of one record.
type expectedRecord struct {
	rows    int
	refused bool
	// folders has the folders of the rows, each followed by a line feed.
	folders []byte
}

// add takes the records in the order in which [Format.Write] has read them.
func (l *locator) add(d readback.Delivery, rec *expectedRecord) {
	b := l.batches[d.Batch]
	if b == nil {
		b = &locatedBatch{numbers: map[string]int{}}
		l.batches[d.Batch] = b
	}
	b.unread += rec.rows
	b.mayBeElsewhere = b.mayBeElsewhere || d.MayHaveOtherSettings || rec.refused
	if !l.Splits() {
		l.addFolder(b, nil)
	} else if !rec.refused {
		for line := range bytes.Lines(rec.folders) {
			l.addFolder(b, line[:len(line)-1])
		}
	}
}

// addFolder numbers the folders as [files.count] does.
func (l *locator) addFolder(b *locatedBatch, folder []byte) {
	if b.numbers[string(folder)] > 0 {
		return
	}
	if l.path != nil && len(b.numbers) >= l.cfg.Layout.MaxPartitions {
		defaultFolder, _ := l.path.Append(nil, nil) // Parse has tried it
		folder = inFolder(defaultFolder, folder)
	}
	if b.numbers[string(folder)] == 0 {
		b.numbers[string(folder)] = len(b.numbers) + 1
		l.files++
	}
}

// find passes on the names of the files in the folders to which the records belong, and perhaps a few
// others.
func (l *locator) find(ctx context.Context, progress func(), each func(name string) error) error {
	groups := map[string][]locatedFile{}
	for id, b := range l.batches {
		start := batchPrefix + id.String()
		for key, number := range b.numbers {
			file := l.fileOf(key, number)
			prefix := path.Join(file.Folder, start[:len(start)-groupDigits])
			groups[prefix] = append(groups[prefix], locatedFile{id, file})
		}
	}
	for _, prefix := range slices.Sorted(maps.Keys(groups)) {
		progress()
		if err := l.findFiles(ctx, prefix, likelyNames(groups[prefix]), each); err != nil {
			return err
		}
	}
	return nil
}

type locatedFile struct {
	batch record.BatchID
	File
}

// likelyNames covers all formats and compressions, because a batch that was written again after a
// change of those has a second file.
func likelyNames(files []locatedFile) iter.Seq[string] {
	suffixes := []string{suffixOf(Parquet, None), suffixOf(avro, None)}
	for _, form := range []lines.Format{lines.JSONL, lines.CSV, lines.Raw} {
		for _, compression := range []Compression{None, Gzip, Zstd} {
			suffixes = append(suffixes, suffixOf(form, compression))
		}
	}
	return func(yield func(string) bool) {
		for _, f := range files {
			stem := stemOf(f.batch, 0, f.File)
			for _, suffix := range suffixes {
				if !yield(stem + suffix) {
					return
				}
			}
		}
	}
}

// noteRead counts a row of a batch.
func (l *locator) noteRead(id record.BatchID) {
	if b := l.batches[id]; b != nil {
		b.unread--
	}
}

// needsSearch reports whether a wanted batch lacks rows that may be in other files.
func (l *locator) needsSearch(wanted func(record.BatchID) bool) bool {
	for id, b := range l.batches {
		if b.unread > 0 && b.mayBeElsewhere && wanted(id) {
			return true
		}
	}
	return false
}
