package connect

import (
	"cmp"
	"path"
	"strings"

	"forebay/gateway/internal/setup/tomldoc"
)

// lineMapping returns the mapping of a sink that writes each value as a line.
func (p *pipeline) lineMapping(to target) entries {
	s := p.settings
	to.hasNoColumns, to.writesJSON = true, true
	if p.rewritesDeletes != nil {
		p.rewritesDeletes.refuse("type", "lines of JSON cannot get the field __deleted")
	}
	if root := p.row.sample; root != nil && root.kind != structKind && root.kind != unknownKind && len(p.extracted) > 0 {
		s.refuse("transforms", "the import supports ExtractField only for a field that has fields itself")
	}
	if p.value.usesRegistry() {
		s.notef("Forebay writes a decimal as a number, whereas the connector wrote it in base64 by default.")
	}
	if p.value.usesRegistry() && p.isUnwrapped {
		s.notef("Each line also has the field _op.")
	}
	return p.mapping(to)
}

func (p *pipeline) fileStream() []sink {
	s, out := p.settings, sink{kind: "stdout"}
	if file := s.text("file"); file != "" {
		out.kind = "file"
		out.keys.text("dir", file+".d")
		out.keys.add(tomldoc.Bool("hideState", true))
		s.notef("Forebay cannot append to %s. It writes a file for each batch into the directory %[1]s.d.", file)
	}
	out.keys.text("format", "raw")
	if p.value.format == text {
		out.mapping.text("when", p.when())
		out.mapping.add(tomldoc.Text("value", `value ?? "null"`).Because("the connector's line for a tombstone"))
		return []sink{out}
	}
	s.notef("Forebay writes each value as JSON or as its bytes, and skips tombstones. The connector wrote Java's description of the value, such as Struct{id=1}.")
	p.skipsDeletes = true
	out.mapping = p.lineMapping(target{})
	return []sink{out}
}

// These are the formats of Confluent's storage connectors that the import supports.
const (
	jsonFormat    = "json.JsonFormat"
	bytesFormat   = "bytearray.ByteArrayFormat"
	parquetFormat = "parquet.ParquetFormat"
	avroFormat    = "avro.AvroFormat"
)

func objectFormat(s settings) string {
	return s.classIn("format.class", "io.confluent.connect.s3.format", "io.confluent.connect.gcs.format",
		"io.confluent.connect.azure.blob.format", "io.confluent.connect.azure.storage.format")
}

// hasTypedObjects reports whether the connector writes files with columns, instead of lines.
func hasTypedObjects(s settings) bool {
	format := objectFormat(s)
	return format == parquetFormat || format == avroFormat
}

// objects completes the sink for one of Confluent's storage connectors, which differ only in their stores.
func (p *pipeline) objects(out sink, compressionKey string) []sink {
	s := p.settings
	folders, prefix := p.partitioner(), cmp.Or(s.text("topics.dir"), "topics")
	if s.has("topics.dir") && s.text("topics.dir") == "" {
		prefix = ""
	}
	if p.topic.isVariable {
		folders.path = path.Join(folders.placeholder("topic", value{expression: p.topic.expression}, "{topic}"), folders.path)
	} else {
		prefix = path.Join(prefix, p.topic.text)
	}
	out.keys.text("prefix", strings.Trim(prefix, "/"))
	out.keys.text("path", folders.path)
	out.keys.add(folders.keys...)
	if s.choice("behavior.on.null.values", "fail", "ignore") == "ignore" {
		p.skipsDeletes = true
	} else if p.isUnwrapped && !p.skipsDeletes && p.rewritesDeletes == nil {
		p.skipFailingDeletes()
	}
	interval := max(s.number("rotate.schedule.interval.ms", -1), s.number("rotate.interval.ms", -1))
	out.general.add(gatherFor(cmp.Or(max(interval, 0), defaultCommitMillis)))
	p.objectContent(&out, folders.to, compressionKey)
	s.notef("The folders stay the same, but the objects are named batch-LANE-NUMBER and end in .raw, .parquet or .avro. Each prefix also gets the folder _forebay/.")
	return []sink{out}
}

// skipFailingDeletes is for a connector whose task fails at a tombstone, and which receives change events. No release
// applies a delete by default, and older ones skip it.
func (p *pipeline) skipFailingDeletes() {
	const key = "behavior.on.null.values"
	if p.text(key) != "" {
		p.refuse(key, "the connector fails at the first delete event, whereas Forebay would skip it%s", p.howToIgnore(key))
	}
	p.notef("Forebay skips delete events. Without %s, the connector either skipped them or failed.", key)
	p.skipsDeletes = true
}

func (p *pipeline) objectContent(out *sink, to target, compressionKey string) {
	s := p.settings
	switch format := objectFormat(s); {
	case format == parquetFormat && p.value.hasSchema():
		p.parquet(out, to)
	case format == avroFormat && p.value.hasSchema():
		p.avroFiles(out, to)
	case format == jsonFormat && p.value.format != binary, format == bytesFormat && p.value.format == binary:
		out.keys.text("format", "raw")
		if s.choice(compressionKey, "none", "gzip") == "gzip" {
			out.keys.text("compression", "gzip")
		}
		if format == bytesFormat {
			p.separateBytes(out)
		}
		out.mapping = p.lineMapping(to)
		if p.value.format == text {
			out.mapping.add(tomldoc.Text("value", "value == nil ? nil : toJSON(value)").Because("JsonFormat writes text as a JSON string"))
		}
	default:
		s.refuse("format.class", "the import supports JsonFormat with a converter that gives fields or text, ParquetFormat and AvroFormat with schemas, and ByteArrayFormat with ByteArrayConverter")
	}
}

// separateBytes ensures that a reader can find the values in an object as it did before.
func (p *pipeline) separateBytes(out *sink) {
	const key = "format.bytearray.separator"
	s := p.settings
	// The connector neither trims the separator nor replaces an empty one.
	if s.has(key) && s.of.Settings[key] != "\n" {
		s.refuse(key, "Forebay always separates values with a line break")
	}
	if s.number("flush.size", 0) == 1 {
		out.keys.add(tomldoc.Text("newlines", "refuse").Because("a value with a line break could not be separated from the others"))
		s.notef("With flush.size=1, the connector wrote an object for each value. Forebay writes many values to an object, one on each line, " +
			"and therefore refuses a value that contains a line break. If the values are binary, such as images, leave this connector in Connect.")
	}
}

func (p *pipeline) parquet(out *sink, to target) {
	s := p.settings
	out.keys.text("format", "parquet")
	codec := s.choice("parquet.codec", "snappy", "gzip", "zstd", "none", "uncompressed")
	out.keys.text("compression", strings.Replace(codec, "uncompressed", "none", 1))
	if p.value.usesRegistry() {
		out.keys.add(tomldoc.Bool("nested", true))
	}
	// Readers fail on a folder whose files differ in the widths of their numbers.
	var types entries
	for _, f := range p.row.fields {
		if name := map[kind]string{integerKind: "INT32", floatKind: "FLOAT"}[f.value.kind]; name != "" && f.value.isNarrow {
			types.text(tomldoc.Key(f.name), name)
		}
	}
	if to.millis != "" { // its unit would make it a timestamp
		types.text(tomldoc.Key(to.millis), "INT64")
	}
	out.keys.table("types", types)
	p.typedColumns(out, to)
	s.notef("In Parquet files, 32-bit numbers that are nested or added later get 64 bits, times of day get microseconds, and change events get the column _op. " +
		"A decimal without a precision gets 38 digits instead of 64. Nested fields are JSON text unless the records come from a schema registry.")
}

func (p *pipeline) avroFiles(out *sink, to target) {
	s := p.settings
	out.keys.text("format", "avro")
	codec := s.choice("avro.codec", "null", "deflate", "snappy", "zstandard")
	out.keys.text("compression", strings.NewReplacer("null", "none", "zstandard", "zstd").Replace(codec))
	to.keepsUnions = true
	p.typedColumns(out, to)
	if p.value.format == avro {
		s.notef("Avro files have the types of the records' own schemas. The connector passed them through Connect's types, which turns an enum into a string " +
			"unless enhanced.avro.schema.support is set. Change events get the field _op.")
	} else {
		s.notef("Forebay derives the schema of Avro files itself, so all fields are optional, and the names of records can differ from the connector's. " +
			"Change events get the field _op.")
	}
}

func (p *pipeline) typedColumns(out *sink, to target) {
	to.timestampType = "timestamp_millis"
	out.mapping = p.mapping(to)
	if out.mapping.valueOf("columns") != "" {
		out.keys.add(tomldoc.Bool("addColumns", true))
	}
}
