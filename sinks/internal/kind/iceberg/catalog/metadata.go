package catalog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"
)

// MainBranch is the branch that readers see.
const MainBranch = "main"

// Metadata is the part of a table's metadata that a writer needs.
type Metadata struct {
	FormatVersion      int                     `json:"format-version"`
	UUID               string                  `json:"table-uuid"`
	Location           string                  `json:"location"`
	LastSequenceNumber int64                   `json:"last-sequence-number"`
	LastUpdatedMS      int64                   `json:"last-updated-ms"`
	LastColumnID       int                     `json:"last-column-id"`
	Schemas            []*iceberg.Schema       `json:"schemas"`
	CurrentSchemaID    int                     `json:"current-schema-id"`
	Specs              []iceberg.PartitionSpec `json:"partition-specs"`
	DefaultSpecID      int                     `json:"default-spec-id"`
	Properties         map[string]string       `json:"properties"`
	// CurrentSnapshotID is nil or -1 if there is none. [Metadata.Main] reads it.
	CurrentSnapshotID *int64 `json:"current-snapshot-id"`
	// Snapshots are in no order. Those that have expired are missing.
	Snapshots []Snapshot     `json:"snapshots"`
	Refs      map[string]Ref `json:"refs"`
	// Statistics and PartitionStatistics are written by other programs.
	Statistics          []StatisticsFile `json:"statistics,omitempty"`
	PartitionStatistics []StatisticsFile `json:"partition-statistics,omitempty"`
	// Bytes is the size of the response that had this metadata.
	Bytes int `json:"-"`
}

// Snapshot is one state of a table's rows.
type Snapshot struct {
	ID             int64  `json:"snapshot-id"`
	ParentID       *int64 `json:"parent-snapshot-id,omitempty"`
	SequenceNumber int64  `json:"sequence-number"`
	TimestampMS    int64  `json:"timestamp-ms"`
	ManifestList   string `json:"manifest-list"`
	// Summary must have the key "operation".
	Summary  map[string]string `json:"summary"`
	SchemaID *int              `json:"schema-id,omitempty"`
}

// StatisticsFile describes one snapshot for query planners.
type StatisticsFile struct {
	SnapshotID int64  `json:"snapshot-id"`
	Path       string `json:"statistics-path"`
}

// Ref is a branch or a tag, with its owner's rules for expiry.
type Ref struct {
	SnapshotID         int64  `json:"snapshot-id"`
	Type               string `json:"type,omitempty"`
	MinSnapshotsToKeep int    `json:"min-snapshots-to-keep,omitempty"`
	MaxSnapshotAgeMS   int64  `json:"max-snapshot-age-ms,omitempty"`
	MaxRefAgeMS        int64  `json:"max-ref-age-ms,omitempty"`
}

// Schema returns the current schema. Metadata from a [Client] has one.
func (m *Metadata) Schema() *iceberg.Schema {
	for _, schema := range m.Schemas {
		if schema != nil && schema.ID == m.CurrentSchemaID {
			return schema
		}
	}
	return nil
}

// Spec returns the partition spec for new files. Metadata from a [Client] has one.
func (m *Metadata) Spec() *iceberg.PartitionSpec { return m.SpecByID(m.DefaultSpecID) }

// SpecByID returns a partition spec, or nil.
func (m *Metadata) SpecByID(id int) *iceberg.PartitionSpec {
	for i := range m.Specs {
		if m.Specs[i].ID() == id {
			return &m.Specs[i]
		}
	}
	return nil
}

// Main returns the newest snapshot of the main branch, or nil if there is none.
func (m *Metadata) Main() *Snapshot { return m.snapshot(m.mainID()) }

// Parent returns the snapshot before s. It is nil if there was none, or if it has expired.
func (m *Metadata) Parent(s *Snapshot) *Snapshot { return m.snapshot(s.ParentID) }

func (m *Metadata) mainID() *int64 {
	if ref, ok := m.Refs[MainBranch]; ok {
		return &ref.SnapshotID
	}
	if id := m.CurrentSnapshotID; id != nil && *id != -1 {
		return id
	}
	return nil
}

func (m *Metadata) snapshot(id *int64) *Snapshot {
	for i := range slices.Backward(m.Snapshots) {
		if id != nil && m.Snapshots[i].ID == *id {
			return &m.Snapshots[i]
		}
	}
	return nil
}

// check refuses metadata with a part missing. A table without its current snapshot would look
// empty, and the next commit would drop its rows.
func (m *Metadata) check() error {
	switch {
	case m == nil || m.UUID == "" || m.Location == "":
		return errors.New("the catalog's response does not contain table metadata")
	case m.Schema() == nil || m.Spec() == nil:
		return errors.New("the catalog's response is missing the current schema or partition spec")
	case m.mainID() != nil && m.Main() == nil:
		return fmt.Errorf("the catalog's response is missing the current snapshot %d", *m.mainID())
	}
	return nil
}
