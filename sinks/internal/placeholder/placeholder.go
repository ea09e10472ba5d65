// Package placeholder is the single definition of the placeholders, such as {topic}, that can be
// used in paths, index names and URLs. Each of those users escapes the substituted values in its
// own way.
package placeholder

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/sinks"
)

// Field is what a placeholder stands for.
type Field uint8

// The fields. Day and those after it are parts of a time.
const (
	None Field = iota
	Column
	Topic
	Receiver
	Partition
	Key
	Day
	Year
	Month
	DayOfMonth
	Hour
	Minute
)

var names = []string{
	Topic: "topic", Receiver: "receiver", Partition: "partition", Key: "key",
	Day: "day", Year: "year", Month: "month", DayOfMonth: "dayOfMonth", Hour: "hour", Minute: "minute",
}

// Parse reads a name without its braces. column is empty unless the field is [Column].
func Parse(name string) (f Field, column string, err error) {
	if column, ok := strings.CutPrefix(name, "column."); ok || strings.HasPrefix(name, "meta.") {
		return Column, column, nil
	}
	if i := slices.Index(names, name); i >= int(Topic) {
		return Field(i), "", nil
	}
	return None, "", fmt.Errorf("contains the unknown placeholder {%s}: expected {%s}, {column.NAME} or {meta.NAME}", name, strings.Join(names[Topic:], "}, {"))
}

// IsTime tells whether the field is a part of a time.
func (f Field) IsTime() bool { return f >= Day }

// Append appends the field of a record, unescaped. Times are in UTC. It does not serve [Column].
func (f Field) Append(dst []byte, r *sinks.Record) []byte {
	switch f {
	case Topic:
		return append(dst, r.SourceTopic()...)
	case Receiver:
		return append(dst, r.Receiver()...)
	case Partition:
		return strconv.AppendInt(dst, int64(r.Partition), 10)
	case Key:
		return append(dst, r.Key...)
	}
	return f.AppendTime(dst, time.UnixMilli(r.Timestamp).UTC())
}

// AppendTime appends the field's part of a time, with leading zeros.
func (f Field) AppendTime(dst []byte, at time.Time) []byte {
	two := func(dst []byte, n int) []byte { return append(dst, byte('0'+n/10), byte('0'+n%10)) }
	switch f {
	case Month:
		return two(dst, int(at.Month()))
	case DayOfMonth:
		return two(dst, at.Day())
	case Hour:
		return two(dst, at.Hour())
	case Minute:
		return two(dst, at.Minute())
	}
	y, m, d := at.Date()
	if y >= 0 && y <= 9999 {
		dst = two(two(dst, y/100), y%100)
	} else {
		dst = at.AppendFormat(dst, "2006")
	}
	if f == Year {
		return dst
	}
	dst = two(append(dst, '-'), int(m))
	return two(append(dst, '-'), d)
}
