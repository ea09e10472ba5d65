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
	to.hasNoColumns = true
	if p.rewritesDeletes != nil {
		p.rewritesDeletes.refuse("type", "lines of JSON cannot get the field __deleted")
	}
	if root := p.row.sample; root != nil && root.kind != structKind && root.kind != unknownKind && len(p.extracted) > 0 {
		s.refuse("transforms", "the import supports ExtractField only for a field that has fields itself")
	}
	isRewritten := func(s *shape) bool { return s.isDecoded || s.kind.isTime() || s.kind == decimalKind }
	if p.value.usesRegistry() && p.row.sample.contains(isRewritten) {
		s.notef("Forebay writes times as text and decimals as numbers. The connector wrote times as numbers, and decimals in its own way, so check the queries that read them.")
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

// These are the formats of the S3 connector that the import supports.
const (
	jsonFormat    = "json.JsonFormat"
	bytesFormat   = "bytearray.ByteArrayFormat"
	parquetFormat = "parquet.ParquetFormat"
)

func s3Format(s settings) string { return s.classIn("format.class", "io.confluent.connect.s3.format") }

func (p *pipeline) s3() []sink {
	s, out := p.settings, sink{kind: "s3", keys: p.bucket()}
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
		s.refuse("behavior.on.null.values", "the connector fails at the first delete event: set this to ignore")
	}
	interval := max(s.number("rotate.schedule.interval.ms", -1), s.number("rotate.interval.ms", -1))
	out.general.add(gatherFor(cmp.Or(max(interval, 0), defaultCommitMillis)))
	p.s3Content(&out, folders.to)
	s.notef("The folders stay the same, but the objects are named batch-LANE-NUMBER and end in .raw or .parquet. Each prefix also gets the folder _forebay/.")
	return []sink{out}
}

func (p *pipeline) s3Content(out *sink, to target) {
	s := p.settings
	switch format := s3Format(s); {
	case format == parquetFormat && p.value.hasSchema():
		p.parquet(out, to)
	case format == jsonFormat && p.value.hasFields(), format == bytesFormat && p.value.format == binary:
		out.keys.text("format", "raw")
		if s.choice("s3.compression.type", "none", "gzip") == "gzip" {
			out.keys.text("compression", "gzip")
		}
		if separator := s.of.Settings["format.bytearray.separator"]; separator != "" && separator != "\n" && separator != `\n` {
			s.refuse("format.bytearray.separator", "Forebay always separates values with a line break")
		}
		out.mapping = p.lineMapping(to)
	default:
		s.refuse("format.class", "the import supports JsonFormat with a converter that gives fields, ParquetFormat with schemas, and ByteArrayFormat with ByteArrayConverter")
	}
}

// parquet keeps the widths of numbers, because readers fail on a folder whose files differ in them.
func (p *pipeline) parquet(out *sink, to target) {
	s := p.settings
	out.keys.text("format", "parquet")
	codec := s.choice("parquet.codec", "snappy", "gzip", "zstd", "none", "uncompressed")
	out.keys.text("compression", strings.Replace(codec, "uncompressed", "none", 1))
	var types entries
	for _, f := range p.row.fields {
		if name := map[kind]string{integerKind: "INT32", floatKind: "FLOAT"}[f.value.kind]; name != "" && f.value.isNarrow {
			types.text(tomldoc.Key(f.name), name)
		}
	}
	out.keys.table("types", types)
	if p.value.usesRegistry() {
		out.keys.add(tomldoc.Bool("nested", true))
	}
	to.timestampType = "timestamp_millis"
	out.mapping = p.mapping(to)
	if out.mapping.valueOf("columns") != "" {
		out.keys.add(tomldoc.Bool("addColumns", true))
	}
	s.notef("In Parquet files, 32-bit numbers that are nested or added later get 64 bits, times of day get microseconds, and change events get the column _op. " +
		"Nested fields are JSON text unless the records come from a schema registry.")
}

func (p *pipeline) bucket() (keys entries) {
	s := p.settings
	keys.text("bucket", s.required("s3.bucket.name"))
	keys.text("region", cmp.Or(s.text("s3.region"), "us-west-2"))
	if endpoint := s.text("store.url"); endpoint != "" {
		keys.text("endpoint", endpoint)
		if !s.flag("s3.path.style.access.enabled", true) {
			keys.text("addressingStyle", "virtual")
		}
	}
	keys.text("accessKey", p.secret(s, "aws.access.key.id", "access-key"))
	keys.text("secretKey", p.secret(s, "aws.secret.access.key", "secret-key"))
	provider := s.text("s3.credentials.provider.class")
	switch provider[strings.LastIndex(provider, ".")+1:] {
	case "AwsAssumeRoleCredentialsProvider":
		keys.text("roleARN", s.required("s3.credentials.provider.sts.role.arn"))
		keys.text("externalId", p.secret(s, "s3.credentials.provider.sts.role.external.id", "external-id"))
	case "", "DefaultAWSCredentialsProviderChain", "DefaultCredentialsProvider":
	default:
		s.refuse("s3.credentials.provider.class", "%s has no equivalent: remove the setting, and give Forebay its credentials through the environment", provider)
	}
	keys.text("encryption", map[string]string{"AES256": "s3", "aws:kms": "kms"}[s.choice("s3.ssea.name", "", "AES256", "aws:kms")])
	keys.text("kmsKey", s.text("s3.sse.kms.key.id"))
	return keys
}
