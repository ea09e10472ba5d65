package registry

import (
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"forebay/internal/typed"
	"forebay/sinks/internal/dialect"
)

// messagePlan is what a protobufWriter needs to know about a message. Asking the descriptors for each
// record would take several times as long as reading it.
type messagePlan struct {
	fullName string
	known    known
	// time and types are needed for knownConnectTime.
	time  *connectTime
	types dialect.Types
	// fields begins with the members of the message's value, whose number is members. The fields within
	// each [oneofStruct] follow them.
	fields   []fieldPlan
	members  int
	byNumber map[protowire.Number]int
}

type fieldPlan struct {
	name   string
	number protowire.Number
	kind   protoreflect.Kind
	wire   protowire.Type

	isList, isMap, isRequired bool
	// unset is the value of a single field that the message lacks.
	unset typed.Value
	// oneof lists the fields of its oneof, or is nil.
	oneof []int
	// within lists the fields of a [oneofStruct], which has no number. It is nil for a real field.
	within []int
	// message is nil for a scalar, and enum for anything but an enum.
	message *messagePlan
	enum    protoreflect.EnumValueDescriptors
}

// plans has the plan of each message, by its full name.
type plans map[protoreflect.FullName]*messagePlan

func (c *protobufCodec) makePlans() plans {
	all := plans{}
	var add func(messages protoreflect.MessageDescriptors)
	add = func(messages protoreflect.MessageDescriptors) {
		for i := range messages.Len() {
			all.of(messages.Get(i), c.dialect)
			add(messages.Get(i).Messages())
		}
	}
	add(c.file.Messages())
	return all
}

func (p plans) of(m protoreflect.MessageDescriptor, d dialect.Dialect) *messagePlan {
	if plan := p[m.FullName()]; plan != nil {
		return plan
	}
	plan := &messagePlan{fullName: string(m.FullName()), known: wellKnown(m, d.Types), byNumber: map[protowire.Number]int{}}
	plan.time, plan.types = connectTimes[m.FullName()], d.Types
	p[m.FullName()] = plan
	oneofs := map[protoreflect.FullName][]int{}
	structs, fields := membersOf(m, d)
	plan.members = len(structs) + len(fields)
	for _, oneof := range structs {
		member := fieldPlan{name: oneof.name}
		for _, f := range oneof.fields {
			member.within, fields = append(member.within, len(structs)+len(fields)), append(fields, f)
		}
		plan.fields = append(plan.fields, member)
	}
	for _, f := range fields {
		i := len(plan.fields)
		plan.byNumber[f.Number()], plan.fields = i, append(plan.fields, p.fieldOf(f, d))
		if oneof := f.ContainingOneof(); oneof != nil {
			oneofs[oneof.FullName()] = append(oneofs[oneof.FullName()], i)
		}
	}
	for _, members := range oneofs {
		for _, i := range members {
			plan.fields[i].oneof = members
		}
	}
	return plan
}

func (p plans) fieldOf(f protoreflect.FieldDescriptor, d dialect.Dialect) fieldPlan {
	plan := fieldPlan{
		name: string(f.Name()), number: f.Number(), kind: kindIn(d.Types, f), wire: wireType(f.Kind()),
		isList: f.IsList(), isMap: f.IsMap(), isRequired: f.Cardinality() == protoreflect.Required,
	}
	if f.Enum() != nil {
		plan.enum = f.Enum().Values()
	}
	isNullable := f.HasPresence() && !f.HasDefault() && !f.ContainingMessage().IsMapEntry()
	if f.Message() != nil {
		plan.message = p.of(f.Message(), d)
	} else if !f.IsList() && !isNullable {
		plan.unset = plan.scalarOf(f.Default())
	}
	return plan
}

func (f *fieldPlan) scalarOf(v protoreflect.Value) typed.Value {
	switch x := v.Interface().(type) {
	case int32, int64:
		return ofInt(v.Int())
	case uint32, uint64:
		return ofUint(v.Uint())
	case float32:
		return typed.Value{Class: typed.Float, Float: widen(x)}
	case protoreflect.EnumNumber:
		return f.symbol(x)
	case string:
		return typed.Value{Class: typed.Text, Bytes: bytesOf(x)}
	case []byte:
		return typed.Value{Class: typed.Bytes, Bytes: bytesOf(string(x))}
	default: // a bool or a float64
		value, _ := typed.Of(x)
		return value
	}
}

// symbol gives a number that the enum lacks as its digits.
func (f *fieldPlan) symbol(n protoreflect.EnumNumber) typed.Value {
	if symbol := f.enum.ByNumber(n); symbol != nil {
		return typed.OfText(string(symbol.Name()))
	}
	return typed.OfText(strconv.Itoa(int(n)))
}

func ofInt(n int64) typed.Value { return typed.Value{Class: typed.Int, Int: n} }

func ofUint(n uint64) typed.Value {
	if int64(n) < 0 {
		return typed.Value{Class: typed.Decimal, Checked: true, Bytes: strconv.AppendUint(nil, n, 10)}
	}
	return ofInt(int64(n))
}

// indexOf returns the index of a field, or -1. Producers write the fields in order, so previous is the
// index of the field before it in the data.
func (m *messagePlan) indexOf(number protowire.Number, previous int) int {
	if next := previous + 1; next < len(m.fields) && m.fields[next].number == number {
		return next
	}
	if i, known := m.byNumber[number]; known {
		return i
	}
	return -1
}
