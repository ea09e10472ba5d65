package catalog

import (
	"slices"

	"github.com/apache/iceberg-go"
)

// Requirement is what must hold for a commit to be applied. The methods Same… of [Metadata] make
// them.
type Requirement struct {
	Type string `json:"type"`
	*RefState
	UUID         string `json:"uuid,omitempty"`
	SchemaID     *int   `json:"current-schema-id,omitempty"`
	LastColumnID *int   `json:"last-assigned-field-id,omitempty"`
	SpecID       *int   `json:"default-spec-id,omitempty"`
}

// RefState says where a branch stands. A nil SnapshotID means that the branch does not exist.
type RefState struct {
	Ref        string `json:"ref"`
	SnapshotID *int64 `json:"snapshot-id"`
}

// SameTable requires that the table was not dropped and made again.
func (m *Metadata) SameTable() Requirement {
	return Requirement{Type: "assert-table-uuid", UUID: m.UUID}
}

// SameMain requires that the main branch has not moved, or is still missing.
func (m *Metadata) SameMain() Requirement {
	return Requirement{Type: "assert-ref-snapshot-id", RefState: &RefState{MainBranch, m.mainID()}}
}

// SameRefs requires that no other branch and no tag has moved. Nothing can rule out a new one.
func (m *Metadata) SameRefs() (all []Requirement) {
	for name, ref := range m.Refs {
		if name != MainBranch {
			all = append(all, Requirement{Type: "assert-ref-snapshot-id", RefState: &RefState{name, &ref.SnapshotID}})
		}
	}
	return all
}

// SameSchema requires that the current schema is the same.
func (m *Metadata) SameSchema() Requirement {
	return Requirement{Type: "assert-current-schema-id", SchemaID: new(m.CurrentSchemaID)}
}

// SameLastColumn requires that no column id was given out.
func (m *Metadata) SameLastColumn() Requirement {
	return Requirement{Type: "assert-last-assigned-field-id", LastColumnID: new(m.LastColumnID)}
}

// SameSpec requires that the partition spec for new files is the same.
func (m *Metadata) SameSpec() Requirement {
	return Requirement{Type: "assert-default-spec-id", SpecID: new(m.DefaultSpecID)}
}

// Update is one change in a commit. The functions below make them.
type Update struct {
	Action   string    `json:"action"`
	Snapshot *Snapshot `json:"snapshot,omitempty"`
	RefName  string    `json:"ref-name,omitempty"`
	*Ref
	Schema       *iceberg.Schema   `json:"schema,omitempty"`
	LastColumnID int               `json:"last-column-id,omitempty"`
	SchemaID     *int              `json:"schema-id,omitempty"`
	Properties   map[string]string `json:"updates,omitzero"`
	Removals     []string          `json:"removals,omitzero"`
	SnapshotIDs  []int64           `json:"snapshot-ids,omitzero"`

	Spec   *iceberg.PartitionSpec `json:"spec,omitempty"`
	SpecID *int                   `json:"spec-id,omitempty"`
}

// AddSnapshot adds a snapshot. Readers see it after [Metadata.MoveMain].
func AddSnapshot(s Snapshot) Update { return Update{Action: "add-snapshot", Snapshot: &s} }

// MoveMain points the main branch at a snapshot. It keeps the branch's rules for expiry.
func (m *Metadata) MoveMain(snapshotID int64) Update {
	ref := m.Refs[MainBranch]
	ref.Type, ref.SnapshotID = "branch", snapshotID
	return Update{Action: "set-snapshot-ref", RefName: MainBranch, Ref: &ref}
}

// RemoveSnapshots expires snapshots. It deletes no file.
func RemoveSnapshots(ids ...int64) Update {
	return Update{Action: "remove-snapshots", SnapshotIDs: ids}
}

// RemoveRef removes a branch or a tag.
func RemoveRef(name string) Update { return Update{Action: "remove-snapshot-ref", RefName: name} }

// RemoveStatistics returns the updates that remove a snapshot's statistics files from the metadata.
func (m *Metadata) RemoveStatistics(snapshotID int64) (updates []Update) {
	describes := func(f StatisticsFile) bool { return f.SnapshotID == snapshotID }
	if slices.ContainsFunc(m.Statistics, describes) {
		updates = append(updates, Update{Action: "remove-statistics", Ref: &Ref{SnapshotID: snapshotID}})
	}
	if slices.ContainsFunc(m.PartitionStatistics, describes) {
		updates = append(updates, Update{Action: "remove-partition-statistics", Ref: &Ref{SnapshotID: snapshotID}})
	}
	return updates
}

// SetSchema adds a schema and makes it the current one. The catalog chooses the schema's id.
func SetSchema(schema *iceberg.Schema, lastColumnID int) []Update {
	const lastAdded = -1
	return []Update{
		{Action: "add-schema", Schema: schema, LastColumnID: lastColumnID},
		{Action: "set-current-schema", SchemaID: new(lastAdded)},
	}
}

// SetSpec adds a partition spec and makes it the one for new files. The catalog chooses its id.
func SetSpec(spec iceberg.PartitionSpec) []Update {
	const lastAdded = -1
	return []Update{{Action: "add-spec", Spec: &spec}, {Action: "set-default-spec", SpecID: new(lastAdded)}}
}

// SetProperties sets these properties of the table, and keeps the others.
func SetProperties(properties map[string]string) Update {
	return Update{Action: "set-properties", Properties: properties}
}

// RemoveProperties removes properties of the table.
func RemoveProperties(keys ...string) Update {
	return Update{Action: "remove-properties", Removals: keys}
}
