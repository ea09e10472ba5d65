package editors

import "regexp"

// sharedRows says which keys the manual lists once, under the name of another table.
var sharedRows = []struct {
	keys *regexp.Regexp
	row  string
}{
	{regexp.MustCompile(`^receivers\.NAME\.kafka\.(.+)$`), "receiver.kafka.$1"},
	{regexp.MustCompile(`^sinks\.NAME\.kafka\.((?:tls|sasl)\..+)$`), "receiver.kafka.$1"},
	{regexp.MustCompile(`^sinks\.NAME\.(?:gcs|azure)\.(prefix|statePrefix|partBytes|tls\..+)$`), "sinks.NAME.s3.$1"},
	{regexp.MustCompile(`^sinks\.NAME\.stdout\.((?:value|key|header)Encoding|newlines)$`), "sinks.NAME.file.$1"},
	{
		regexp.MustCompile(`^sinks\.NAME\.(?:s3|gcs|azure|hdfs)\.(format|compression|encoding|(?:value|key|header)Encoding|` +
			`formulas|newlines|path|timeZone|timeColumn|maxPartitions|overflow|addColumns|types|nested|fieldIDs|rowGroupBytes)$`),
		"sinks.NAME.file.$1",
	},
	{
		regexp.MustCompile(`^sinks\.NAME\.(?:mysql|sqlite)\.(mode|key|update|addColumns|deleteOnNil|softDelete|version|` +
			`ignoreDuplicates|absent|preserve|ignoreEventKey|precisionLoss|rewriteTables|separateSpellings|` +
			`replica|truncates|mergeTables)$`),
		"sinks.NAME.postgres.$1",
	},
}

// RowName returns the name under which the manual lists a key, such as "sinks.NAME.file.format"
// for "sinks.NAME.s3.format".
func RowName(key string) string {
	for _, shared := range sharedRows {
		if shared.keys.MatchString(key) {
			return shared.keys.ReplaceAllString(key, shared.row)
		}
	}
	return key
}
