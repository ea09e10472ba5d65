package registry

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"forebay/sinks/registry/internal/lineage"
)

func (s *Schema) outline() lineage.Outline {
	switch c := s.codec.(type) {
	case *avroCodec:
		return c.outline()
	case *protobufCodec:
		var o lineage.Outline
		addMessages(&o, c.file.Messages(), map[protoreflect.FullName]bool{})
		return o
	}
	return nil
}

func (c *avroCodec) outline() (o lineage.Outline) {
	for _, record := range c.records {
		t := lineage.Type{FullName: record.fullName, Names: slices.Concat([]string{record.fullName, record.name}, record.aliases)}
		for _, f := range record.fields {
			t.Fields = append(t.Fields, lineage.Field{Name: f.name, Aliases: f.ids[1:]})
		}
		o = append(o, t)
	}
	return o
}

func addMessages(o *lineage.Outline, messages protoreflect.MessageDescriptors, seen map[protoreflect.FullName]bool) {
	for i := range messages.Len() {
		addMessage(o, messages.Get(i), seen)
		addMessages(o, messages.Get(i).Messages(), seen)
	}
}

// addMessage also adds the messages of its fields, which may be imported.
func addMessage(o *lineage.Outline, m protoreflect.MessageDescriptor, seen map[protoreflect.FullName]bool) {
	if m == nil || seen[m.FullName()] {
		return
	}
	seen[m.FullName()] = true
	t := lineage.Type{FullName: string(m.FullName()), Names: []string{string(m.FullName())}}
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		tag := fmt.Sprint(f.Number(), wireType(f.Kind()), f.Message() != nil)
		t.Fields = append(t.Fields, lineage.Field{Name: string(f.Name()), Tag: tag})
		addMessage(o, f.Message(), seen)
	}
	*o = append(*o, t)
}
