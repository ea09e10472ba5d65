package connect

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"forebay/sinks"
)

// folders is the layout below a topic's folder.
type folders struct {
	path string
	// keys has timeZone and timeColumn, and to the columns that the path needs.
	keys entries
	to   target
}

// placeholder returns the placeholder for a value. builtIn is the one for the unchanged variable of that name, or "".
func (f *folders) placeholder(name string, v value, builtIn string) string {
	if v.expression == name && builtIn != "" {
		return builtIn
	}
	f.to.meta = append(f.to.meta, sinks.Column{Name: "meta." + name, Value: v.String()})
	return "{meta." + name + "}"
}

func (p *pipeline) partitioner() (f folders) {
	const daily = "'year'=YYYY/'month'=MM/'day'=dd"
	s := p.settings
	switch class := s.classIn("partitioner.class", "io.confluent.connect.storage.partitioner"); class {
	case "", "DefaultPartitioner":
		f.path = "partition={partition}"
	case "FieldPartitioner":
		p.byFields(&f)
	case "DailyPartitioner":
		p.byTime(&f, daily, 24*time.Hour)
	case "HourlyPartitioner":
		p.byTime(&f, daily+"/'hour'=HH", time.Hour)
	case "TimeBasedPartitioner":
		p.byTime(&f, s.required("path.format"), time.Duration(s.number("partition.duration.ms", -1))*time.Millisecond)
	default:
		s.refuse("partitioner.class", "%s is not one of the partitioners that the import supports", class)
	}
	if len(f.to.meta) > 0 && hasTypedObjects(s) {
		s.refuse("partitioner.class", "Parquet and Avro files can be partitioned only by their own top-level columns")
	}
	return f
}

// pathField returns a field that a partitioner names. A nested one has no name of its own.
func (p *pipeline) pathField(key, name string) (v value, column string) {
	path := strings.Split(name, ".")
	if f := p.row.known(name); f != nil {
		return f.value, name
	}
	switch f := p.row.find(p.settings, key, path[0]); {
	case f == nil || !p.value.hasFields() || (len(path) > 1 && f.isComputed):
		p.refuse(key, "the records have no field %q after the transforms", name)
		return value{}, ""
	case len(path) > 1:
		below := slices.Concat(f.path, path[1:])
		return p.originalValue(below, p.row.sample.at(below)), ""
	default:
		return f.value, name
	}
}

func (p *pipeline) byFields(f *folders) {
	const key = "partition.field.name"
	s, hasColumns := p.settings, hasTypedObjects(p.settings)
	s.required(key)
	var parts []string
	for _, name := range s.list(key) {
		v, column := p.pathField(key, name)
		if hasColumns && column != "" {
			f.to.declared = append(f.to.declared, column)
			parts = append(parts, name+"={column."+column+"}")
			s.notef("Records in which a partition field is null are written to the folder __HIVE_DEFAULT_PARTITION__ instead of null.")
			continue
		}
		parts = append(parts, name+"="+f.placeholder(name, value{expression: "string(" + v.String() + `) ?? "null"`}, ""))
	}
	f.path = strings.Join(parts, "/")
	s.notef("In folder names, Forebay escapes ASCII characters other than letters, digits, '.', '_' and '-', as in a%%20b. The connector did not.")
}

// timeParts has the placeholder for each part of a Joda-Time pattern, and the longest duration that it can tell apart.
var timeParts = map[string]struct {
	placeholder string
	unit        time.Duration
}{
	"YYYY": {"{year}", 24 * time.Hour}, "yyyy": {"{year}", 24 * time.Hour}, "MM": {"{month}", 24 * time.Hour},
	"dd": {"{dayOfMonth}", 24 * time.Hour}, "HH": {"{hour}", time.Hour}, "mm": {"{minute}", time.Minute},
}

func (p *pipeline) byTime(f *folders, pattern string, duration time.Duration) {
	s := p.settings
	zone := s.required("timezone")
	// In another zone, a day can begin at 01:00 when the clocks go forward.
	startsOnTheHour := zone == "UTC" && (duration == time.Hour || duration == 24*time.Hour)
	for _, part := range splitPattern(pattern) {
		known, isKnown := timeParts[part.letters]
		switch {
		case part.letters != "" && !isKnown, strings.ContainsAny(part.literal, "{}"):
			s.refuse("path.format", "%q has no equivalent among Forebay's placeholders", cmp.Or(part.letters, part.literal))
		case isKnown && startsOnTheHour && known.unit < duration: // the folder is named after the start of the period
			known.placeholder = "00"
		case isKnown && (duration <= 0 || known.unit%duration != 0):
			s.refuse("partition.duration.ms", "Forebay does not round times, so the duration must divide the smallest unit of path.format")
		}
		f.path += known.placeholder + part.literal
	}
	f.path = strings.Trim(f.path, "/")
	if zone != "UTC" {
		f.keys.text("timeZone", zone)
	}
	switch s.choice("timestamp.extractor", "Wallclock", "Record", "RecordField") {
	case "Wallclock":
		s.notef("Forebay chooses a folder by the record's timestamp, so that a repeated delivery finds the same one. The connector used the time of writing (timestamp.extractor=Wallclock).")
	case "RecordField":
		p.timeFromField(f, zone)
	}
}

func (p *pipeline) timeFromField(f *folders, zone string) {
	v, column := p.pathField("timestamp.field", cmp.Or(p.text("timestamp.field"), "timestamp"))
	if !hasTypedObjects(p.settings) || column == "" {
		f.to.meta = append(f.to.meta, sinks.Column{Name: "meta.time", Value: v.String(), Type: "timestamp", Unit: "ms"})
		f.keys.text("timeColumn", "meta.time")
		return
	}
	switch {
	case v.kind == timestampKind:
	case v.kind == textKind && zone == "UTC": // text can be a date, which only the connector shifts into another zone
	case v.kind == integerKind && !v.isNarrow && p.row.isOriginal(column) && objectFormat(p.settings) == parquetFormat:
		f.to.millis = column
	case v.kind == unknownKind:
		p.refuse("timestamp.field", "the type of %q is not known: import the connector when Kafka is reachable and the topic has a record with that field", column)
	default:
		p.refuse("timestamp.field", "the import supports a timestamp, text if the timezone is UTC, and for Parquet also a 64-bit number that no transform has changed")
	}
	f.to.declared = append(f.to.declared, column)
	f.keys.text("timeColumn", column)
}
