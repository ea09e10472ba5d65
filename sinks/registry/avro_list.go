package registry

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"forebay/sinks/internal/envelope"
	"forebay/sinks/registry/internal/avrofile"
)

// A JSON list of named types means a union in Avro, whose data begins with the index of a branch. But
// schema files also use such a list to define the parts of a record before the record itself.

// anyMessage is the message that declares the list in a file to be a union.
const anyMessage = "*"

// ErrAmbiguous means that data can be decoded both as a union and as a plain record, so that only the
// operator can say which it is.
var ErrAmbiguous = errors.New("the data is valid both for the union of the listed types and for a single type")

// choose returns the type that a message names, with or without its namespace.
func (names avroNames) choose(root *avroType, message string) (*avroType, error) {
	switch {
	case message == "", message == anyMessage && root.kind == "union":
		return root, nil
	case names[message] != nil:
		return names[message], nil
	}
	all := slices.Sorted(maps.Keys(names))
	found := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return avrofile.ShortName(name) != message })
	switch {
	case len(all) == 0:
		return nil, fmt.Errorf("it does not define a named type, such as %q", message)
	case len(found) != 1:
		return nil, &MessageError{Names: all}
	}
	return names[found[0]], nil
}

// typeList is a file's list of named types that no message has explained. It is decoded as a union.
type typeList struct {
	// likely is a type that the data might be of instead.
	likely *avroType
	// wholes has the records that use other listed types, and are not used by any.
	wholes []*avroType
}

// listOf returns nil unless root is a union of named types alone.
func listOf(root *avroType) *typeList {
	isUnnamed := func(t *avroType) bool { return !slices.Contains([]string{"record", "enum", "fixed"}, t.kind) }
	if root.kind != "union" || len(root.parts) == 0 || slices.ContainsFunc(root.parts, isUnnamed) {
		return nil
	}
	uses := map[*avroType]map[*avroType]bool{}
	for _, t := range root.parts {
		uses[t] = map[*avroType]bool{}
		t.addParts(uses[t])
	}
	list := &typeList{likely: root.parts[len(root.parts)-1]}
	for _, t := range root.parts {
		usesOther := slices.ContainsFunc(root.parts, func(other *avroType) bool { return other != t && uses[t][other] })
		isPart := slices.ContainsFunc(root.parts, func(other *avroType) bool { return uses[other][t] && !uses[t][other] })
		if usesOther && !isPart {
			list.likely, list.wholes = t, append(list.wholes, t)
		}
	}
	return list
}

// addParts adds the types within t, at any depth.
func (t *avroType) addParts(found map[*avroType]bool) {
	for _, part := range t.parts {
		if !found[part] {
			found[part] = true
			part.addParts(found)
		}
	}
}

// ListAdvice says how to set the key of the message, if the schema's file is a list of types that is
// decoded as a union because no message was given. Otherwise it returns "". It is for package mapping.
func (s *Schema) ListAdvice(key string) string {
	if s.list == nil {
		return ""
	}
	return fmt.Sprintf("set mapping.%s = %q if the data is of that one type, or %q if it is a union", key, s.list.likely.name, anyMessage)
}

// checkUnion follows the decoding of a payload as a union.
func (l *typeList) checkUnion(payload string) error {
	var names []string
	for _, whole := range l.wholes {
		w := avroWriter{avroReader: avroReader{data: payload}, logical: new(envelope.Logical)}
		if w.write(whole, 0) == nil && w.data == "" {
			names = append(names, whole.name)
		}
	}
	if names != nil {
		return fmt.Errorf("%w (%s)", ErrAmbiguous, strings.Join(names, ", "))
	}
	return nil
}
