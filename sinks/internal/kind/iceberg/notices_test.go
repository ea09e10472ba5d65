package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/base/setting"
	"forebay/sinks/internal/httplogin"
	"forebay/sinks/internal/kind/iceberg/catalog"
)

// mentions expects some words in a list, or an empty list if they are "".
func mentions(t *testing.T, list []string, words string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(list), words) || (words == "" && len(list) > 0) {
		t.Errorf("got %q, want %q", list, words)
	}
}

func TestMetadataThatNobodyCleansUpIsReported(t *testing.T) {
	l := newLake(t, "")
	s := l.open(at(0, 1))
	mentions(t, s.Notices(), "")
	l.update(catalog.RemoveProperties(deletesMetadataKey))
	check(t, s.Watch(t.Context()))
	mentions(t, s.Notices(), "keeps every old metadata file")
	l.update(catalog.SetProperties(map[string]string{deletesMetadataKey: "false"}))
	check(t, s.Watch(t.Context()))
	mentions(t, s.Notices(), "")

	l.foreignAppend(func(s *catalog.Snapshot) { s.Summary["note"] = strings.Repeat("x", warnMetadataBytes) })
	check(t, s.Watch(t.Context()))
	mentions(t, s.Notices(), "has 10 MB of metadata")
}

func TestTheRulesOfS3Tables(t *testing.T) {
	l := newLake(t, "")
	l.settings.SigV4 = &httplogin.SigV4{Service: "s3tables", AWS: setting.AWS{Region: "eu-west-1", AccessKey: "key", SecretKey: "secret"}}
	l.settings.Properties = map[string]string{maxSnapshotAgeKey: "86400000"}
	l.byFields()
	s := l.open(at(0, 1))
	mentions(t, s.Warnings(), maxSnapshotAgeKey)
	mentions(t, s.Notices(), "from expiring snapshots")
	if vended, err := s.table.catalog.(*catalog.Client).Vended(t.Context()); vended["client.region"] != "eu-west-1" {
		t.Errorf("the storage gets %v, %v", vended, err)
	}
	l.deliver(s, 1, `{"userId":"a"}`)
	l.has("userid", "a")
}

func TestUnityTakesNoPartitionTransform(t *testing.T) {
	s := defaults()
	s.Catalog, s.PartitionBy = "https://workspace.invalid/api/2.1/unity-catalog/iceberg-rest/", []string{"country"}
	mentions(t, s.serviceWarnings(), "")
	s.PartitionBy = append(s.PartitionBy, "days(at)")
	mentions(t, s.serviceWarnings(), "do not support days(at)")
}
