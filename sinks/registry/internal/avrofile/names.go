package avrofile

import (
	"slices"
	"strings"
)

var (
	namedKinds = []string{"record", "error", "enum", "fixed"}
	keywords   = append([]string{"null", "boolean", "int", "long", "float", "double", "bytes", "string", "array", "map"}, namedKinds...)
)

// IsNamed reports whether the types of a kind, such as "record", have names.
func IsNamed(kind string) bool { return slices.Contains(namedKinds, kind) }

// FullName puts a name into a namespace, unless it has its own.
func FullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

// ShortName removes the namespace from a name.
func ShortName(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// NamespaceOf returns the namespace of a full name, or "".
func NamespaceOf(name string) string { return name[:max(0, strings.LastIndexByte(name, '.'))] }
