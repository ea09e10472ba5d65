package typetable

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	pq "github.com/parquet-go/parquet-go"

	"forebay/sinks"
)

// ShowParquet returns one leaf of a row as [Case.Check] takes it. typ is its type in a mapping.
func ShowParquet(typ string, row pq.Row, leaf int) string {
	values := slices.DeleteFunc(row.Clone(), func(v pq.Value) bool { return v.Column() != leaf })
	v := values[0]
	switch _, places, decimal := sinks.ParseDecimalKind(typ); {
	case typ == "int[]" && v.DefinitionLevel() == 1:
		return "[]"
	case typ == "int[]":
		return strings.NewReplacer(" ", ",", "<null>", "null").Replace(fmt.Sprint(values))
	case v.IsNull():
		return Null
	case decimal && v.Kind() == pq.FixedLenByteArray:
		n, bits := new(big.Int).SetBytes(v.ByteArray()), 8*len(v.ByteArray())
		return fmt.Sprintf("%ve-%d", n.Sub(n, new(big.Int).Lsh(big.NewInt(int64(n.Bit(bits-1))), uint(bits))), places)
	case decimal:
		return fmt.Sprintf("%ve-%d", v, places)
	case typ == "uint64":
		return fmt.Sprint(v.Uint64())
	case typ == "float":
		return fmt.Sprint(v.Double())
	case typ == "timestamp", typ == "datetime":
		return time.UnixMicro(v.Int64()).UTC().Format(time.RFC3339Nano)
	case typ == "time":
		return time.UnixMicro(v.Int64()).UTC().Format("15:04:05.000000")
	case typ == "date":
		return time.Unix(0, 0).UTC().AddDate(0, 0, int(v.Int32())).Format(time.DateOnly)
	}
	return v.String()
}
