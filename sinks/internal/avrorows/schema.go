// Package avrorows writes rows to Avro container files, and reads such files back.
//
// A field that was decoded from Avro keeps its type and its bytes, unless a transform has changed it.
// Every other value is converted and checked by package parquet, so that both formats accept the same
// values, and is then encoded with the corresponding Avro type. sinks/file/DESIGN.md gives the reasons.
package avrorows

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/twmb/avro"
)

// Schema is the schema of a file. It is safe for concurrent use.
type Schema struct {
	// ID is a hexadecimal hash of the schema's text.
	ID     string
	parsed *avro.Schema
	// canonical is a hash of the parts of the schema that determine how a datum is decoded.
	canonical uint64
	root      func() *node
}

// laxNames accepts the invalid names that older versions of Avro's Java library have let into registries.
var laxNames = avro.WithLaxNames(nil)

func newSchema(parsed *avro.Schema) *Schema {
	sum := sha256.Sum256([]byte(parsed.String()))
	root := sync.OnceValue(func() *node {
		root, _ := resolve(parsed)
		return root
	})
	return &Schema{ID: hex.EncodeToString(sum[:16]), parsed: parsed, canonical: xxhash.Sum64(parsed.Canonical()), root: root}
}

// Digest identifies a datum together with the names and types of its fields.
func (s *Schema) Digest(datum []byte) uint64 { return xxhash.Sum64(datum) ^ s.canonical }

// DecodesLike tells whether two schemas have the same names and types.
func (s *Schema) DecodesLike(other *Schema) bool { return s.canonical == other.canonical }

// node is a type whose references are resolved, so it may be a part of a cycle.
type node struct {
	// SchemaNode has the attributes. Its own children are not used, except for the attributes of Fields.
	avro.SchemaNode
	// parts are the types of the fields, the branches of a union, or the one type of the items.
	parts []*node
}

func plain(kind string, parts ...*node) *node {
	return &node{SchemaNode: avro.SchemaNode{Type: kind}, parts: parts}
}

func logical(kind, name string) *node {
	return &node{SchemaNode: avro.SchemaNode{Type: kind, LogicalType: name}}
}

func orNull(n *node) *node { return plain("union", plain("null"), n) }

func (n *node) isRecord() bool { return n.Type == "record" || n.Type == "error" }

func isNamed(kind string) bool {
	return kind == "record" || kind == "error" || kind == "enum" || kind == "fixed"
}

// nullBranch returns the index of a union's null, or -1.
func (n *node) nullBranch() int {
	if n.Type != "union" {
		return -1
	}
	return slices.IndexFunc(n.parts, func(branch *node) bool { return branch.Type == "null" })
}

// valueBranch returns the index of T in a union of T and null. It returns -1 for any other type.
func (n *node) valueBranch() int {
	if null := n.nullBranch(); null >= 0 && len(n.parts) == 2 {
		return 1 - null
	}
	return -1
}

func (n *node) field(name string) int {
	return slices.IndexFunc(n.Fields, func(f avro.SchemaField) bool { return f.Name == name })
}

func fullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

func namespaceOf(name string) string { return name[:max(0, strings.LastIndexByte(name, '.'))] }

// graph has the named types of a schema by their full names.
type graph map[string]*node

// resolve returns the root of a schema, and its named types.
func resolve(parsed *avro.Schema) (*node, graph) {
	root, named := parsed.Root(), graph{}
	named.declare(root)
	return named.build(root, ""), named
}

// declare creates the named types first, because a reference may precede its definition.
func (g graph) declare(from *avro.SchemaNode) {
	if isNamed(from.Type) {
		g[fullName(from.Name, from.Namespace)] = new(node)
	}
	for _, child := range children(from) {
		g.declare(child)
	}
}

func (g graph) build(from *avro.SchemaNode, namespace string) *node {
	n := new(node)
	if isNamed(from.Type) {
		name := fullName(from.Name, from.Namespace)
		n, namespace = g[name], namespaceOf(name)
	} else if len(children(from)) == 0 && !slices.Contains(primitives, from.Type) {
		for _, name := range []string{fullName(from.Type, namespace), from.Type} {
			if g[name] != nil {
				return g[name]
			}
		}
	}
	// Props has the logical type as it was written. The library also takes one from the enclosing field,
	// which other readers do not.
	n.SchemaNode = *from
	n.LogicalType, n.Precision, n.Scale = "", 0, 0
	for _, child := range children(from) {
		n.parts = append(n.parts, g.build(child, namespace))
	}
	return n
}

var primitives = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}

func children(n *avro.SchemaNode) (all []*avro.SchemaNode) {
	switch n.Type {
	case "record", "error":
		for i := range n.Fields {
			all = append(all, &n.Fields[i].Type)
		}
	case "union":
		for i := range n.Branches {
			all = append(all, &n.Branches[i])
		}
	case "array":
		all = append(all, n.Items)
	case "map":
		all = append(all, n.Values)
	}
	return all
}

// schema undoes resolve.
func (n *node) schema() (*Schema, error) {
	tree := (&definitions{names: map[*node]string{}, taken: map[string]bool{}}).tree(n)
	parsed, err := tree.Schema(laxNames)
	if err != nil {
		return nil, fmt.Errorf("cannot build the Avro schema: %w", err)
	}
	return newSchema(parsed), nil
}

// definitions has the named types that a schema has defined so far.
type definitions struct {
	names map[*node]string
	taken map[string]bool
}

// tree defines each named type where it is first used. Two types can have the same name, for example if
// a transform changes only one use of a record. The later one then gets underscores.
func (d *definitions) tree(n *node) avro.SchemaNode {
	if name, defined := d.names[n]; defined {
		return avro.SchemaNode{Type: name}
	}
	tree := n.SchemaNode
	if isNamed(n.Type) {
		for d.taken[fullName(tree.Name, tree.Namespace)] {
			tree.Name, tree.Aliases = tree.Name+"_", nil
		}
		name := fullName(tree.Name, tree.Namespace)
		d.names[n], d.taken[name] = name, true
	}
	switch n.Type {
	case "record", "error":
		tree.Fields = slices.Clone(n.Fields)
	case "union":
		tree.Branches = make([]avro.SchemaNode, len(n.parts))
	case "array":
		tree.Items = new(avro.SchemaNode)
	case "map":
		tree.Values = new(avro.SchemaNode)
	}
	for i, child := range children(&tree) {
		*child = d.tree(n.parts[i])
	}
	return tree
}
