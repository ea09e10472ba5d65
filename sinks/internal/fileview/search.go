package fileview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// These bound a search.
const (
	maxSeries, maxObjects = 32, 128
	// maxListed applies to each listing, and maxBytes to all objects together.
	maxListed = 2000
	maxBytes  = 256 << 20
)

// offsetDigits is the width to which the connectors pad the offset in an object's name.
const offsetDigits = 10

// series is the objects that a connector has written for one partition into one folder. Their names
// are TOPIC+PARTITION+OFFSET.EXTENSION, with the offset of their first record.
type series struct {
	folder, topic string
	partition     int32
}

func (s series) prefix() string {
	_, topic := record.SplitTopic(s.topic)
	return fmt.Sprintf("%s%s+%d+", s.folder, topic, s.partition)
}

type object struct {
	name  string
	start int64
}

// search finds and reads the objects that contain some records.
type search struct {
	folder    readback.Folder
	findFiles readback.FindFilesFunc

	found   readback.Found
	objects int
	bytes   int64
}

func (s *search) run(ctx context.Context, rows []*readback.RowView) error {
	offsets := map[series][]int64{}
	var all []series
	for _, row := range slices.Backward(rows) {
		of := series{row.Locator, row.Record.Topic, row.Record.Partition}
		if offsets[of] == nil {
			all = append(all, of)
		}
		offsets[of] = append(offsets[of], row.Record.Offset)
	}
	if len(all) > maxSeries {
		s.limit("only %d folders and partitions were searched", maxSeries)
	}
	for _, of := range all[:min(len(all), maxSeries)] {
		slices.Sort(offsets[of])
		if err := s.readSeries(ctx, of, offsets[of]); err != nil {
			return err
		}
	}
	return nil
}

func (s *search) limit(format string, args ...any) {
	s.found.Limit = cmp.Or(s.found.Limit, fmt.Sprintf(format, args...))
}

// readSeries reads the objects that contain some sorted offsets, starting with the newest.
func (s *search) readSeries(ctx context.Context, of series, offsets []int64) error {
	objects, err := s.list(ctx, of, offsets[0], offsets[len(offsets)-1])
	for _, o := range objects {
		first, _ := slices.BinarySearch(offsets, o.start)
		if first < len(offsets) && err == nil {
			err = s.read(ctx, of, o, offsets[first:])
		}
		offsets = offsets[:first]
	}
	if len(offsets) > 0 {
		s.limit("found no object named %sOFFSET that contains them", record.Private(of.prefix()))
	}
	return err
}

// list returns the objects that start at or before last, from the newest. It shortens the prefix one
// digit at a time until it finds the object that contains first, so it lists few names even if the
// folder has millions.
func (s *search) list(ctx context.Context, of series, first, last int64) ([]object, error) {
	digits, prefix := fmt.Sprintf("%0*d", offsetDigits, last), of.prefix()
	objects := map[int64]object{}
	noNames := func(func(string) bool) {}
	for width, hasFirst := len(digits)-2, false; width >= 0 && !hasFirst; width-- {
		var listed []object
		err := s.findFiles(ctx, prefix+digits[:width], noNames, func(name string) error {
			number := strings.TrimPrefix(name, prefix)
			start, err := strconv.ParseInt(number[:len(number)-len(strings.TrimLeft(number, "0123456789"))], 10, 64)
			if err != nil {
				start = last + 1
			}
			if listed = append(listed, object{name, start}); len(listed) > maxListed {
				return errEnough
			}
			return nil
		})
		if errors.Is(err, errEnough) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("listing %s: %w", record.Private(prefix), err)
		}
		for _, o := range listed {
			if o.start <= last {
				objects[o.start] = o
				hasFirst = hasFirst || o.start <= first
			}
		}
	}
	return slices.SortedFunc(maps.Values(objects), func(a, b object) int { return cmp.Compare(b.start, a.start) }), nil
}

// read adds the last rows of an object. The sampled records are the last that the connector has written,
// so the object ends with the last of offsets.
func (s *search) read(ctx context.Context, of series, o object, offsets []int64) error {
	if s.objects++; s.objects > maxObjects {
		s.limit("only %d objects were read", maxObjects)
		return nil
	}
	content, size, err := s.folder.OpenFile(ctx, o.name)
	if err != nil {
		return fmt.Errorf("reading %s: %w", record.Private(o.name), err)
	}
	defer func() { _ = content.Close() }()
	if s.bytes+size > maxBytes {
		s.limit("%s is too large to read", record.Private(o.name))
		return nil
	}
	s.bytes += size
	const spareRows = 200 // for records that the sink skips, or puts in another folder
	tail, err := decode(o.name, content, size, len(offsets)+spareRows)
	if err != nil {
		s.limit("%s cannot be read: %v", record.Private(o.name), err)
		return context.Cause(ctx)
	}
	// Only an object with a row for every offset reveals which record each row is from.
	end := offsets[len(offsets)-1] + 1
	isDense := tail.total == end-o.start
	for i, values := range tail.rows {
		row := readback.RowView{Values: values}
		if isDense {
			row.Key = keyOf(record.RecordID{Topic: of.topic, Partition: of.partition, Offset: end - int64(len(tail.rows)-i)})
		}
		s.found.Rows = append(s.found.Rows, row)
	}
	return nil
}
