package cli

import "testing"

func TestSoftDeletesSurviveAuditRewindAndBackfill(t *testing.T) {
	t.Parallel()
	d := auditHarness{newHarness(t)}
	d.keyed("1", `{"id":1,"a":"w"}`, "1", `{"id":1,"a":"x"}`, "1", "", "2", `{"id":2,"a":"y"}`, "2", "", "2", `{"id":2,"a":"z"}`, "3", "")
	const fields, soft = `fields = "json"`, `key = ["id"], deleteOnNil = true, softDelete = "deleted"`
	d.run(d.inDir(upsertOf("plain", fields, soft) + upsertOf("ordered", fields, soft+`, version = "_offset"`)))
	d.says(0, "", "clicks: equal, 7 ")
	d.proves("", "(?s)(: equal, 3 .*){2}")
	d.proves(fromKafka)

	d.exec("UPDATE plain SET deleted = 1 - deleted; DELETE FROM ordered WHERE id = 1")
	d.says(1, "--sink plain", "2 records with different values")
	d.says(1, "--sink ordered", "absent: clicks/0 offset 2\n")
	for _, sink := range []string{"plain", "ordered"} {
		d.followRewind(sink)
		d.proves("--sink " + sink)
	}

	d.exec("UPDATE plain SET a = 'edited' WHERE id = 1")
	d.says(1, fromKafka+"--sink plain", "1 record with different values")
	d.order("sinks backfill plain --from oldest --apply")
	d.proves(fromKafka + "--sink plain")
}
