package registry

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"forebay/sinks"
	"forebay/sinks/registry/internal/avrofile"
	"forebay/sinks/registry/internal/protosource"
)

// FileReader reads the files of a schema. Both functions fail with [fs.ErrNotExist] for a missing file.
type FileReader struct {
	// Binary returns a file as it is. Text also converts its encoding to UTF-8.
	Binary, Text func(path string) ([]byte, error)
}

// Read returns the content of a schema file, after that of the files that it imports. A file of
// Protobuf is a .proto text or a descriptor set. An Avro schema includes the types that it uses from the
// files around it.
func (r FileReader) Read(format Format, path string) ([]sinks.SchemaText, error) {
	content, err := r.Binary(path)
	if err != nil {
		return nil, err
	}
	if format == Protobuf && !strings.EqualFold(filepath.Ext(path), ".proto") {
		return splitDescriptorSet(content)
	}
	if content, err = r.Text(path); err != nil {
		return nil, err
	}
	main := sinks.SchemaText{Name: filepath.Base(path), Text: string(content)}
	if strings.TrimSpace(main.Text) == "" {
		return nil, errors.New("the file is empty")
	}
	if path, err = filepath.Abs(path); err != nil {
		return nil, err
	}
	if format != Protobuf {
		main.Text, err = avrofile.Complete(r.Text, path, main.Text, func(text string) bool {
			_, err := compile([]source{{Schema: text}}, "")
			return err == nil
		})
		return []sinks.SchemaText{main}, err
	}
	w := importWalk{read: r.Text, dir: filepath.Dir(path), seen: map[string]bool{}}
	err = w.add(main)
	return w.texts, err
}

// splitDescriptorSet returns each file of a set in base64, as a registry would hold it.
func splitDescriptorSet(content []byte) (texts []sinks.SchemaText, err error) {
	var set descriptorpb.FileDescriptorSet
	if (proto.UnmarshalOptions{RecursionLimit: maxDepth}).Unmarshal(content, &set) != nil || len(set.GetFile()) == 0 {
		return nil, errors.New("the file is not a descriptor set, and its name does not end in .proto: " +
			"rename the file if it contains schema source, or create a descriptor set with protoc --include_imports --descriptor_set_out")
	}
	for _, file := range set.GetFile() {
		encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(file)
		if err != nil {
			return nil, err
		}
		texts = append(texts, sinks.SchemaText{Name: file.GetName(), Text: base64.StdEncoding.EncodeToString(encoded)})
	}
	return texts, nil
}

// importWalk collects a .proto file and all that it imports.
type importWalk struct {
	read  func(path string) ([]byte, error)
	dir   string
	seen  map[string]bool
	texts []sinks.SchemaText
}

func (w *importWalk) add(file sinks.SchemaText) error {
	problems := reporter.NewHandler(nil)
	tree, err := parser.Parse(file.Name, strings.NewReader(file.Text), problems)
	if err != nil {
		return err
	}
	parsed, err := parser.ResultFromAST(tree, false, problems)
	if err != nil {
		return err
	}
	for _, name := range parsed.FileDescriptorProto().GetDependency() {
		if w.seen[name] || isBuiltIn(name) {
			continue
		}
		if w.seen[name] = true; len(w.seen) > maxReferences {
			return fmt.Errorf("the schema imports more than %d files", maxReferences)
		}
		content, err := w.find(name)
		if err != nil {
			return fmt.Errorf("%s imports %q: %w", file.Name, name, err)
		}
		if err := w.add(sinks.SchemaText{Name: name, Text: string(content)}); err != nil {
			return err
		}
	}
	w.texts = append(w.texts, file)
	return nil
}

// find looks for an import in the schema's directory, and then in each directory above it, because
// imports are relative to the root of a tree of schemas.
func (w *importWalk) find(name string) ([]byte, error) {
	for dir := w.dir; ; dir = filepath.Dir(dir) {
		content, err := w.read(filepath.Join(dir, name))
		if !errors.Is(err, fs.ErrNotExist) {
			return content, err
		}
		if dir == filepath.Dir(dir) {
			return nil, fmt.Errorf("the file was not found in %s or any parent directory: copy it there, or use a descriptor set", w.dir)
		}
	}
}

func isBuiltIn(name string) bool {
	none := protocompile.ResolverFunc(func(string) (protocompile.SearchResult, error) { return protocompile.SearchResult{}, fs.ErrNotExist })
	_, err := protocompile.WithStandardImports(none).FindFileByPath(name)
	_, known := protosource.BuiltIn(name)
	return err == nil || known
}

// CompileFile compiles what [FileReader.Read] has returned. The schema decodes bare messages, which
// have neither a schema id nor message indexes. message names a message of Protobuf, and may be "" if
// exactly one message is not a part of another. For Avro, it names a type, or is "*" for a union.
func CompileFile(format Format, texts []sinks.SchemaText, message string) (*Schema, error) {
	if len(texts) == 0 {
		return nil, errors.New("the schema file has not been read")
	}
	s, err := compileLast(format, texts, message)
	if err != nil {
		return nil, err
	}
	if c, isAvro := s.codec.(*avroCodec); isAvro && message == "" {
		s.list = listOf(c.root)
	}
	if format != Protobuf {
		return s, nil
	}
	c := s.codec.(*protobufCodec)
	if c.only, err = c.choose(message); err == nil || message == "" {
		return s, err
	}
	for last := len(texts) - 2; last >= 0; last-- { // a descriptor set may have it in any file
		if other, invalid := compileLast(format, append(slices.Delete(slices.Clone(texts), last, last+1), texts[last]), ""); invalid == nil {
			c := other.codec.(*protobufCodec)
			if c.only, _ = c.choose(message); c.only != nil {
				return other, nil
			}
		}
	}
	return nil, err
}

// compileLast compiles the last of the texts, which may import the others.
func compileLast(format Format, texts []sinks.SchemaText, avroMessage string) (*Schema, error) {
	sources := make([]source, len(texts))
	for i, text := range texts {
		sources[i] = source{name: text.Name, Schema: text.Text, Type: format}
	}
	s, err := compile(sources, avroMessage)
	if err != nil {
		return nil, err
	}
	s.file = texts[len(texts)-1].Name
	return s, nil
}

// choose returns the message of a name, which may lack the package. Any bytes may decode as the wrong
// message without an error, so it does not guess among several.
func (c *protobufCodec) choose(name string) (protoreflect.MessageDescriptor, error) {
	var all []protoreflect.MessageDescriptor
	isPart := map[protoreflect.FullName]bool{}
	var collect func(messages protoreflect.MessageDescriptors)
	collect = func(messages protoreflect.MessageDescriptors) {
		for i := range messages.Len() {
			m := messages.Get(i)
			for k := range m.Fields().Len() {
				if part := m.Fields().Get(k).Message(); part != nil && part != m {
					isPart[part.FullName()] = true
				}
			}
			all = append(all, m)
			collect(m.Messages())
		}
	}
	collect(c.file.Messages())
	var names []string
	var found []protoreflect.MessageDescriptor
	for _, m := range all {
		full := string(m.FullName())
		_, isTop := m.Parent().(protoreflect.FileDescriptor)
		if isTop {
			names = append(names, full)
		}
		if (name == "" && isTop && !isPart[m.FullName()]) || name == full || string(c.file.Package())+"."+name == full {
			found = append(found, m)
		}
	}
	switch {
	case len(all) == 0:
		return nil, errors.New("the schema does not define a message")
	case len(found) != 1:
		return nil, &MessageError{Names: names}
	}
	return found[0], nil
}

// MessageError means that the name of a message is missing or wrong.
type MessageError struct {
	// Names lists the top-level messages of the file, or its named Avro types.
	Names []string
}

func (e *MessageError) Error() string {
	return "must specify the message type of the records, which is one of " + strings.Join(e.Names, ", ")
}
