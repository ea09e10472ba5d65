package output

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks/format"
)

// defaultFileBytes is Iceberg's default for write.target-file-size-bytes.
const defaultFileBytes = 512 << 20

// Compression returns the codec that a table's properties specify. It returns zstd if they specify
// none, or one that the sink does not support.
func Compression(properties map[string]string) format.Compression {
	known := map[string]format.Compression{"snappy": format.Snappy, "gzip": format.Gzip, "uncompressed": format.None}
	return cmp.Or(known[strings.ToLower(properties["write.parquet.compression-codec"])], format.Zstd)
}

// FileBytes returns the target size of a data file that a table's properties specify.
func FileBytes(properties map[string]string) int64 {
	if n, err := strconv.ParseInt(properties["write.target-file-size-bytes"], 10, 64); err == nil && n > 0 {
		return n
	}
	return defaultFileBytes
}

// SameEncoding reports whether two sets of properties specify the same codec and file size.
func SameEncoding(a, b map[string]string) bool {
	return Compression(a) == Compression(b) && FileBytes(a) == FileBytes(b)
}

// Ignores reports whether the table property key asks writers for something that the sink does not
// do. configured is the sink's own compression setting, which may be empty.
func Ignores(properties map[string]string, key string, configured format.Compression, upserts bool) bool {
	name, forWriters := strings.CutPrefix(key, "write.")
	value := strings.ToLower(properties[key])
	switch name {
	case "data.path", "target-file-size-bytes", "distribution-mode":
		return false
	case "upsert.enabled":
		return value != "false" && !upserts
	case "format.default", "delete.format.default":
		return value != "parquet"
	case "parquet.compression-codec":
		return configured == "" && Compression(properties) == format.Zstd && value != "zstd"
	}
	// The catalog and the sink honor write.metadata. The other groups apply only to the statements
	// of a query engine.
	group, _, _ := strings.Cut(name, ".")
	exempt := slices.Contains([]string{"metadata", "spark", "delete", "update", "merge"}, group)
	return forWriters && value != "false" && !exempt
}
