package e2e_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// chain is the settings of some transforms.
type chain struct{ aliases, settings []string }

// then adds a transform. Its settings are "key=value".
func (c chain) then(class string, settings ...string) chain {
	alias := fmt.Sprint("t", len(c.aliases))
	if !strings.Contains(class, ".") {
		class = "org.apache.kafka.connect.transforms." + class
	}
	c.aliases, c.settings = append(slices.Clone(c.aliases), alias), slices.Clone(c.settings)
	for _, setting := range append(settings, "type="+class) {
		c.settings = append(c.settings, "transforms."+alias+"."+setting)
	}
	return c
}

func (c chain) with(settings ...string) []string {
	const predicates = "org.apache.kafka.connect.transforms.predicates."
	return slices.Concat(c.settings, settings, []string{
		"transforms=" + strings.Join(c.aliases, ","), "predicates=gone,marked,named", "predicates.gone.type=" + predicates + "RecordIsTombstone",
		"predicates.marked.type=" + predicates + "HasHeaderKey", "predicates.marked.name=skip",
		"predicates.named.type=" + predicates + "TopicNameMatches", "predicates.named.pattern=.*avro",
	})
}

// withoutTombstones begins a chain, because MaskField and ValueToKey fail on a tombstone.
func withoutTombstones() chain { return chain{}.then("Filter", "predicate=gone") }

// chainDrawer draws transforms that Connect can apply to a purchase. It follows the types of the fields.
type chainDrawer struct {
	*rand.Rand
	chain
	// types has the type of each field by its present name. address is the one struct.
	types map[string]string
	names int
	// hasSchema is false if times must remain numbers or text, because most transforms then reject a date.
	hasSchema bool
}

// drawChain returns a chain whose result has no nested fields.
func drawChain(seed uint64, hasSchema bool) chain {
	d := &chainDrawer{Rand: rand.New(rand.NewPCG(seed, 80)), chain: withoutTombstones(), hasSchema: hasSchema, types: map[string]string{
		"id": "int", "qty": "int", "price": "float", "note": "text", "secret": "text", "active": "bool", "digits": "digits",
		"created": "millis", "stamp": "stamp", "amount": "decimal", "paid": "time", "address": "struct",
	}}
	if !hasSchema {
		d.types["amount"], d.types["paid"] = "text", "millis"
	}
	steps := []func(){d.exclude, d.include, d.rename, d.rename, d.mask, d.mask, d.flatten, d.insert, d.cast, d.cast, d.convert, d.convert}
	for range 4 + d.IntN(5) {
		steps[d.IntN(len(steps))]()
	}
	d.flatten()
	return d.chain
}

// pick returns a field with one of some types, or with any. It returns "" if there is none.
func (d *chainDrawer) pick(types ...string) string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(d.types)), func(name string) bool {
		return name == "id" || (len(types) > 0 && !slices.Contains(types, d.types[name]))
	})
	if len(names) == 0 {
		return ""
	}
	return names[d.IntN(len(names))]
}

func (d *chainDrawer) newName() string {
	d.names++
	return fmt.Sprint("f", d.names)
}

func (d *chainDrawer) exclude() {
	if name := d.pick(); name != "" {
		d.chain = d.then("ReplaceField$Value", "exclude="+name)
		delete(d.types, name)
	}
}

func (d *chainDrawer) include() {
	for range 3 {
		delete(d.types, d.pick())
	}
	d.chain = d.then("ReplaceField$Value", "include="+strings.Join(slices.Sorted(maps.Keys(d.types)), ","))
}

func (d *chainDrawer) rename() {
	if from, to := d.pick(), d.newName(); from != "" {
		d.chain = d.then("ReplaceField$Value", "renames="+from+":"+to)
		d.types[to] = d.types[from]
		delete(d.types, from)
	}
}

func (d *chainDrawer) mask() {
	name := d.pick("text", "int", "float", "bool", "decimal", "time")
	replacement := map[string]string{"text": "replacement=***", "int": "replacement=7"}[d.types[name]]
	switch {
	case name == "":
	case replacement != "" && d.IntN(2) == 0:
		d.chain = d.then("MaskField$Value", "fields="+name, replacement)
	case d.types[name] != "decimal": // Connect's zero has the wrong scale
		d.chain = d.then("MaskField$Value", "fields="+name)
	}
}

func (d *chainDrawer) flatten() {
	if name := d.pick("struct"); name != "" {
		d.chain = d.then("Flatten$Value", "delimiter=_")
		delete(d.types, name)
		d.types[name+"_city"], d.types[name+"_geo_zip"] = "text", "int"
	}
}

func (d *chainDrawer) insert() {
	static, offset, topic := d.newName(), d.newName(), d.newName()
	d.chain = d.then("InsertField$Value", "static.field="+static, "static.value=12", "offset.field="+offset, "topic.field="+topic)
	d.types[static], d.types[offset], d.types[topic] = "digits", "int", "text"
}

func (d *chainDrawer) cast() {
	targets := map[string][]string{
		"int": {"string", "float64", "boolean", "int64"}, "digits": {"int32", "int64", "float64"}, "float": {"int64", "string"},
		"bool": {"string", "int32"}, "decimal": {"float64", "int64"}, "time": {"int64"}, "text": {"boolean"},
	}
	if name := d.pick(slices.Collect(maps.Keys(targets))...); name != "" {
		target := targets[d.types[name]][d.IntN(len(targets[d.types[name]]))]
		d.chain = d.then("Cast$Value", "spec="+name+":"+target)
		result := map[string]string{"string": "text", "float64": "float", "boolean": "bool", "int32": "int", "int64": "int"}[target]
		if d.types[name] == "time" {
			result = "millis"
		}
		d.types[name] = result
	}
}

func (d *chainDrawer) convert() {
	targets := [][2]string{{"string", "stamp"}, {"unix", "millis"}}
	if d.hasSchema {
		targets = append(targets, [][2]string{{"Timestamp", "time"}, {"Date", "date"}, {"Time", "clock"}}...)
	}
	if name, target := d.pick("millis", "stamp", "time"), targets[d.IntN(len(targets))]; name != "" {
		d.chain = d.then("TimestampConverter$Value", "field="+name, "target.type="+target[0], "format=yyyy-MM-dd HH:mm:ss")
		d.types[name] = target[1]
	}
}
