package catalogtest

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"time"
	"uuid"

	"github.com/apache/iceberg-go"

	"forebay/sinks/internal/kind/iceberg/catalog"
)

// newMetadata numbers the columns and the partition fields anew, as real catalogs do.
func newMetadata(t catalog.NewTable) (*catalog.Metadata, error) {
	last := 0
	schema, err := iceberg.AssignFreshSchemaIDs(t.Schema, func() int { last++; return last })
	if err != nil {
		return nil, err
	}
	var fields []iceberg.PartitionField
	for i, field := range t.Spec.Fields() {
		name, _ := t.Schema.FindColumnName(field.SourceID())
		source, ok := schema.FindFieldByName(name)
		if !ok {
			return nil, fmt.Errorf("the partition field %s has no column", field.Name)
		}
		field.SourceIDs, field.FieldID = []int{source.ID}, iceberg.PartitionDataIDStart+i
		fields = append(fields, field)
	}
	version, err := strconv.Atoi(t.Properties["format-version"])
	delete(t.Properties, "format-version")
	return &catalog.Metadata{
		FormatVersion: version, UUID: uuid.New().String(), Location: t.Location, LastUpdatedMS: time.Now().UnixMilli(),
		LastColumnID: last, Schemas: []*iceberg.Schema{schema}, CurrentSchemaID: schema.ID,
		Specs:      []iceberg.PartitionSpec{iceberg.NewPartitionSpec(fields...)},
		Properties: t.Properties, CurrentSnapshotID: new(int64(-1)), Refs: map[string]catalog.Ref{},
	}, err
}

func holds(m *catalog.Metadata, r catalog.Requirement) bool {
	facts := []catalog.Requirement{m.SameTable(), m.SameMain(), m.SameSchema(), m.SameLastColumn(), m.SameSpec()}
	facts = append(facts, m.SameRefs()...)
	return slices.ContainsFunc(facts, func(fact catalog.Requirement) bool { return reflect.DeepEqual(fact, r) })
}

func update(m *catalog.Metadata, u catalog.Update) error {
	has := func(id int64) bool {
		return slices.ContainsFunc(m.Snapshots, func(s catalog.Snapshot) bool { return s.ID == id })
	}
	m.LastUpdatedMS = time.Now().UnixMilli()
	switch u.Action {
	case "add-snapshot":
		if has(u.Snapshot.ID) || u.Snapshot.SequenceNumber <= m.LastSequenceNumber || u.Snapshot.Summary["operation"] == "" {
			return errors.New("a snapshot needs a new id, a higher sequence number and an operation")
		}
		m.Snapshots, m.LastSequenceNumber = append(m.Snapshots, *u.Snapshot), u.Snapshot.SequenceNumber
	case "set-snapshot-ref":
		if !has(u.SnapshotID) {
			return fmt.Errorf("unknown snapshot %d", u.SnapshotID)
		}
		m.Refs[u.RefName] = *u.Ref
		if u.RefName == catalog.MainBranch {
			m.CurrentSnapshotID = &u.SnapshotID
		}
	case "remove-snapshots":
		m.Snapshots = slices.DeleteFunc(m.Snapshots, func(s catalog.Snapshot) bool { return slices.Contains(u.SnapshotIDs, s.ID) })
		maps.DeleteFunc(m.Refs, func(_ string, ref catalog.Ref) bool { return !has(ref.SnapshotID) })
		if m.Main() == nil {
			m.CurrentSnapshotID = nil
		}
	case "remove-snapshot-ref":
		delete(m.Refs, u.RefName)
	case "remove-statistics":
		m.Statistics = slices.DeleteFunc(m.Statistics, func(f catalog.StatisticsFile) bool { return f.SnapshotID == u.SnapshotID })
	case "remove-partition-statistics":
		m.PartitionStatistics = slices.DeleteFunc(m.PartitionStatistics, func(f catalog.StatisticsFile) bool { return f.SnapshotID == u.SnapshotID })
	case "add-schema":
		u.Schema.ID = m.Schemas[len(m.Schemas)-1].ID + 1
		m.Schemas, m.LastColumnID = append(m.Schemas, u.Schema), max(m.LastColumnID, u.Schema.HighestFieldID())
	case "set-current-schema":
		if m.CurrentSchemaID = *u.SchemaID; m.CurrentSchemaID == -1 {
			m.CurrentSchemaID = m.Schemas[len(m.Schemas)-1].ID
		}
	case "add-spec":
		var fields []iceberg.PartitionField
		for _, field := range u.Spec.Fields() {
			fields = append(fields, field)
		}
		m.Specs = append(m.Specs, iceberg.NewPartitionSpecID(len(m.Specs), fields...))
	case "set-default-spec":
		if m.DefaultSpecID = *u.SpecID; m.DefaultSpecID == -1 {
			m.DefaultSpecID = len(m.Specs) - 1
		}
	case "set-properties":
		maps.Copy(m.Properties, u.Properties)
	case "remove-properties":
		maps.DeleteFunc(m.Properties, func(key, _ string) bool { return slices.Contains(u.Removals, key) })
	default:
		return fmt.Errorf("unknown action %q", u.Action)
	}
	return nil
}
