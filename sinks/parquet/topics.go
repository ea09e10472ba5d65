package parquet

import (
	"encoding/binary"
	"maps"
	"math/bits"
	"slices"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// topicRun stands for rows of one topic that follow each other.
type topicRun struct {
	topic string
	rows  int
}

func appendRuns(runs []topicRun, c *column, values []byte) []topicRun {
	for len(values) > 0 {
		var plain []byte
		plain, values = c.cutPlain(values)
		if topic := c.content(plain); len(runs) == 0 || runs[len(runs)-1].topic != string(topic) {
			runs = append(runs, topicRun{topic: string(topic)})
		}
		runs[len(runs)-1].rows++
	}
	return runs
}

// writeTopics writes the row group's dictionary of topics, and makes the pages that refer to it.
func (w *Writer) writeTopics(leaf int, meta *format.ColumnMetaData) error {
	numbers := map[string]int{}
	for _, p := range w.group {
		for _, run := range p.topics {
			numbers[run.topic] = 0
		}
	}
	var e pageEncoder
	topics := slices.Sorted(maps.Keys(numbers))
	for i, topic := range topics {
		numbers[topic], e.body = i, appendSized(e.body, []byte(topic))
	}
	var dictionary page
	data, err := e.appendPage(nil, &dictionary, format.PageHeader{
		Type:                 format.DictionaryPage,
		DictionaryPageHeader: thrift.New(format.DictionaryPageHeader{NumValues: int32(len(topics)), Encoding: format.Plain}),
	}, w.codec)
	if err != nil {
		return err
	}
	width := bits.Len(uint(len(topics)))
	for _, p := range w.group {
		e.body = append(e.body[:0], byte(width))
		for _, run := range p.topics { // a run of Parquet's RLE: twice its length, then the value
			e.body = binary.AppendUvarint(e.body, uint64(run.rows)<<1)
			for shift := 0; shift < width; shift += 8 {
				e.body = append(e.body, byte(numbers[run.topic]>>shift))
			}
		}
		p.leaves[leaf] = page{values: p.rows}
		if p.data, err = e.appendPage(p.data, &p.leaves[leaf], dataHeader(p.rows, format.RLEDictionary), w.codec); err != nil {
			return err
		}
	}
	meta.Encoding = append(meta.Encoding, format.RLEDictionary)
	meta.DictionaryPageOffset, meta.TotalUncompressedSize = w.offset, int64(dictionary.uncompressed)
	meta.Statistics.MinValue, meta.Statistics.MaxValue = []byte(topics[0]), []byte(topics[len(topics)-1])
	return w.write(data)
}
