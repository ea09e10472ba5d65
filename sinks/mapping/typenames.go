package mapping

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unsafe"

	"forebay/sinks/registry"
)

// nameBytes is the charge for one noted name.
const nameBytes = 64

// named is a decoded record, or one of its members. The record is identified by the address of its
// map, so the map needs no extra key that expressions would see.
type named struct {
	record unsafe.Pointer
	member string
}

func namedOf(record map[string]any, member string) named {
	return named{addressOf(record), member}
}

func addressOf(object map[string]any) unsafe.Pointer { return reflect.ValueOf(object).UnsafePointer() }

// wantsNames reports whether a mapping may call typeName. Other mappings avoid the cost of
// recording names.
func wantsNames(c *Config) bool {
	calls := func(c Column) bool { return strings.Contains(c.Value, "typeName") }
	return calls(Column{Value: c.When + c.Each + c.Value}) || slices.ContainsFunc(slices.Concat(c.Columns, c.Convert), calls)
}

// namingHost is a host that is a [registry.Namer].
type namingHost struct{ host }

func (h namingHost) Name(record map[string]any, member, name string) error {
	if h.run.typeNames == nil {
		h.run.typeNames = map[named]string{}
	}
	h.run.typeNames[namedOf(record, member)] = name
	return h.Pay(nameBytes)
}

func (r *evaluation) host() registry.Host {
	if r.naming {
		return namingHost{host{r}}
	}
	return host{r}
}

// decodedName implements typeName(…).
func (r *evaluation) decodedName(a ...any) (any, error) {
	if a[0] == nil {
		return nil, nil
	}
	record, _ := a[0].(map[string]any)
	name, ok := r.typeNames[namedOf(record, "")]
	if !ok {
		return nil, fmt.Errorf("typeName(…) expects an Avro or Protobuf record, but received %s: "+
			`write typeName(row) or typeName(decode(value)), or typeName(decode(value), "FIELD") for a union`, typeName(a[0]))
	}
	if len(a) == 2 {
		if name, ok = r.typeNames[namedOf(record, a[1].(string))]; !ok || name == "null" {
			return nil, nil
		}
	}
	return name, nil
}
