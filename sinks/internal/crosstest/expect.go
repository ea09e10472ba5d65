package crosstest

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"

	"forebay/sinks"
)

// member is a field of a record or a struct, or an entry of a map, as the destination must have it.
type member struct {
	// id is that of the field. It is 0 for an entry.
	id   int
	name string
	// allNames has the field's name in each version.
	allNames []string
	value
}

// expect applies the story's transforms to a record, and returns the values of its row.
func (s *story) expect(record value) []member { return s.flattened(s.members(record)) }

// members returns those of a struct or a map, without the excluded fields. It masks, hashes and renames
// at this level only.
func (s *story) members(v value) (members []member) {
	for i, part := range v.parts {
		if v.kind == dictionary {
			members = append(members, member{name: v.keys[i], allNames: v.keys[i : i+1], value: part})
			continue
		}
		f := v.fields[i]
		m := member{id: f.id, name: cmp.Or(s.rules.newNames[f.id], f.name), allNames: s.names[f.id], value: part}
		if m.name != f.name {
			m.allNames = []string{m.name}
		}
		switch {
		case s.rules.excluded[f.id]:
			continue
		case s.rules.masked[f.id]:
			m.value = value{dataType: &dataType{kind: text}, null: part.null, spelled: maskText}
		case s.rules.hashed[f.id]:
			mac := hmac.New(sha256.New, []byte(hashKey))
			mac.Write([]byte(part.spelled))
			m.value = value{dataType: &dataType{kind: text}, null: part.null, spelled: hex.EncodeToString(mac.Sum(nil))}
		}
		members = append(members, m)
	}
	return members
}

// flattened replaces each struct with its members. Without a schema, a map looks like a struct.
func (s *story) flattened(members []member) (flat []member) {
	separator := s.rules.config.Flatten
	for _, outer := range members {
		looksLikeStruct := outer.kind == structure || (outer.kind == dictionary && s.format.fields == sinks.FieldsJSON)
		if separator == "" || !looksLikeStruct {
			flat = append(flat, outer)
			continue
		}
		for _, inner := range s.flattened(s.members(outer.value)) {
			var allNames []string
			for _, prefix := range outer.allNames {
				for _, name := range inner.allNames {
					allNames = append(allNames, prefix+separator+name)
				}
			}
			inner.name, inner.allNames = outer.name+separator+inner.name, allNames
			flat = append(flat, inner)
		}
	}
	return flat
}
