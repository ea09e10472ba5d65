package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/base/preflight"
	"forebay/internal/base/setting"
	"forebay/internal/notice"
	"forebay/sinks/internal/httplogin"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/internal/kind/iceberg/expiry"
)

func noticesOf(s notice.Reporter) []string { return notice.Texts(s.NoticeSet().List()) }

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
	mentions(t, noticesOf(s), "")
	l.update(catalog.RemoveProperties(deletesMetadataKey))
	check(t, s.Watch(t.Context()))
	mentions(t, noticesOf(s), "keeps every old metadata file")
	l.update(catalog.SetProperties(map[string]string{deletesMetadataKey: "false"}))
	check(t, s.Watch(t.Context()))
	mentions(t, noticesOf(s), "")

	l.foreignAppend(func(s *catalog.Snapshot) { s.Summary["note"] = strings.Repeat("x", warnMetadataBytes) })
	check(t, s.Watch(t.Context()))
	mentions(t, noticesOf(s), "has 10 MB of metadata")
}

func TestTheRulesOfS3Tables(t *testing.T) {
	l := newLake(t, "")
	l.settings.SigV4 = &httplogin.SigV4{Service: "s3tables", AWS: setting.AWS{Region: "eu-west-1", AccessKey: "key", SecretKey: "secret"}}
	l.settings.Properties = map[string]string{expiry.MaxSnapshotAgeKey: "86400000"}
	l.byFields()
	s := l.open(at(0, 1))
	mentions(t, s.Warnings(), expiry.MaxSnapshotAgeKey)
	mentions(t, noticesOf(s), "from expiring snapshots")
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

func TestUnityTakesNoUpserts(t *testing.T) {
	s := defaults()
	s.Mode = datafile.Upsert
	mentions(t, s.serviceWarnings(), "")
	s.Catalog = "https://workspace.invalid/api/2.1/unity-catalog/iceberg-rest"
	mentions(t, s.serviceWarnings(), "position deletes")
}

func TestS3TablesTakesNoHyphens(t *testing.T) {
	s := defaults()
	s.Table = "my-db.events"
	mentions(t, s.serviceWarnings(), "")
	s.Warehouse = "1:s3tablescatalog/my-bucket"
	mentions(t, s.serviceWarnings(), "hyphens")
	s.Table = `db.{replace(topic, "-", "_")}`
	mentions(t, s.serviceWarnings(), "")
	s.Ledger = "db.my-ledger"
	mentions(t, s.serviceWarnings(), "from ledger")

	l := newSetLake(newLake(t, ""), datafile.Insert)
	l.settings.SigV4 = &httplogin.SigV4{Service: "s3tables", AWS: setting.AWS{Region: "eu-west-1", AccessKey: "key", SecretKey: "secret"}}
	var plan preflight.SinkPlan
	check(t, l.set().Plan(t.Context(), preflight.Sample{Records: topicRecords(0, `a-b {"id":1}`, `c {"id":1}`)}, &plan))
	mentions(t, []string{plan.Tables[0].Problem}, "hyphens")
	if problem := plan.Tables[1].Problem; problem != "" {
		t.Errorf("a name without a hyphen has the problem %q", problem)
	}
}
