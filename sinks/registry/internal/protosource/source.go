// Package protosource gives the Protobuf compiler the schemas of a registry, and the files that they
// import without a reference.
package protosource

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// maxDepth bounds the nesting of a descriptor.
const maxDepth = 100

const metaFile = `"confluent/meta.proto"`

var metaOption = regexp.MustCompile(`\(\s*\.?confluent\.\w+_meta\s*\)`)

// withMetaImport imports Confluent's options if the text uses them without that, as the schemas of
// Kafka Connect do. The import goes to the end, so that errors name the right lines.
func withMetaImport(text string) string {
	if strings.Contains(text, metaFile) || !metaOption.MatchString(text) {
		return text
	}
	return text + "\nimport " + metaFile + ";"
}

// Of prepares a text of the registry for the compiler.
//
// Confluent's serializer for Java has long registered a map as a list of messages that have the
// option map_entry. The compiler refuses that option in a text, and takes it in a descriptor. So
// the result has a Proto exactly if the text has that option, or is a descriptor.
func Of(name, text string) protocompile.SearchResult {
	if file := descriptorOf(text); file != nil {
		file.Name = &name
		return protocompile.SearchResult{Proto: file}
	}
	text = withMetaImport(text)
	if strings.Contains(text, "map_entry") {
		problems := reporter.NewHandler(nil) // the compiler will report them
		if tree, err := parser.Parse(name, strings.NewReader(text), problems); err == nil {
			parsed, err := parser.ResultFromAST(tree, false, problems)
			if err == nil && markMapEntries(parsed.FileDescriptorProto().GetMessageType()) {
				return protocompile.SearchResult{Proto: parsed.FileDescriptorProto()}
			}
		}
	}
	return protocompile.SearchResult{Source: strings.NewReader(text)}
}

// descriptorOf reads a descriptor in base64, as the serializer for Python registers it. It returns
// nil for a .proto text.
func descriptorOf(text string) *descriptorpb.FileDescriptorProto {
	file := new(descriptorpb.FileDescriptorProto)
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil || (proto.UnmarshalOptions{RecursionLimit: maxDepth}).Unmarshal(raw, file) != nil {
		return nil
	}
	giveJSONNames(file.GetMessageType())
	return file
}

// giveJSONNames fills in what Python leaves out. The compiler would find the empty names in
// conflict. Nothing else reads them.
func giveJSONNames(messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		for _, f := range m.GetField() {
			f.JsonName = f.Name
		}
		giveJSONNames(m.GetNestedType())
	}
}

// markMapEntries interprets each option map_entry, and reports whether there was one. A message
// that no map can hold stays an ordinary one.
func markMapEntries(messages []*descriptorpb.DescriptorProto) (found bool) {
	for _, m := range messages {
		options := m.GetOptions().GetUninterpretedOption()
		if i := slices.IndexFunc(options, isMapEntryOption); i >= 0 {
			m.Options.MapEntry = new(options[i].GetIdentifierValue() == "true" && fitsMap(m))
			m.Options.UninterpretedOption, found = slices.Delete(options, i, i+1), true
		}
		found = markMapEntries(m.GetNestedType()) || found
	}
	return found
}

func isMapEntryOption(o *descriptorpb.UninterpretedOption) bool {
	name := o.GetName()
	return len(name) == 1 && !name[0].GetIsExtension() && name[0].GetNamePart() == "map_entry"
}

// fitsMap tells whether a message has just a key and a value, as a map needs them.
func fitsMap(m *descriptorpb.DescriptorProto) bool {
	fields := m.GetField()
	for i, f := range fields {
		if int(f.GetNumber()) != i+1 || f.GetLabel() != descriptorpb.FieldDescriptorProto_LABEL_OPTIONAL {
			return false
		}
	}
	return len(fields) == 2 && fields[0].GetTypeName() == "" && !slices.Contains([]descriptorpb.FieldDescriptorProto_Type{
		descriptorpb.FieldDescriptorProto_TYPE_FLOAT, descriptorpb.FieldDescriptorProto_TYPE_DOUBLE, descriptorpb.FieldDescriptorProto_TYPE_BYTES,
	}, fields[0].GetType())
}
