package e2e_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/test/testserver"
)

const remappedLakeSinks = `
[sinks.appended]
gather  = { time = "200ms" }
mapping = { columns = [{ name = "n", type = "int", value = %[1]q }, { name = "p", value = "partition" }, { name = "o", value = "offset" }] }
iceberg = { catalog = %[2]q, table = "db.appended" }
[sinks.keyed]
gather  = { time = "200ms" }
mapping = { columns = [{ name = "n", type = "int", value = %[1]q }, { name = "id", type = "int", value = "int(string(key))" }] }
iceberg = { catalog = %[2]q, table = "db.keyed", mode = "upsert", key = ["id"] }
`

func TestLakeIsVerifiedSinceAChangeOnlyIfItAffectsRows(t *testing.T) {
	sharedKafka(t)
	catalog := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	r := newLakeRepair(t, catalog, "", "")
	configure := func(n string) {
		r.g.settings.sinks = continuousAudit + fmt.Sprintf(remappedLakeSinks, n, catalog)
		r.g.configure()
	}
	awaitVerified := func(isSince bool) {
		t.Helper()
		later := time.Now().Add(3 * time.Second)
		r.g.awaitAudits("both sinks to be verified", 2, func(sink string, a api.SinkAudit) bool {
			if a.State == api.AuditDiffers {
				t.Fatalf("the healthy sink %s differs: %s", sink, a.DifferencesText())
			}
			return a.State == api.AuditVerified && a.VerifiedTo.After(later) && (a.VerifiedSince != nil) == isSince
		})
	}
	configure(lakeN)
	r.g.up()
	r.send(0, "1=1", "2=2", "1=3")
	awaitVerified(false)

	configure(lakeN + " * 1")
	r.g.reload()
	awaitVerified(false)

	configure(lakeN + " * 10")
	r.g.reload()
	r.send(0, "3=4")
	awaitVerified(true)
	for _, a := range r.g.auditStates() {
		r.says(strings.TrimPrefix(strings.Trim(a.VerifyOlder, "`"), "forebay "), 1, "with different values")
	}
	r.g.stop()
}
