package node

import (
	"fmt"
	"strings"
	"testing"
)

func TestAReloadThatChangesAColumnsTypeWarns(t *testing.T) {
	t.Parallel()
	p := reloadablePlace(t, newBroker(t, 1, "clicks"), "clicks")
	p.sinks = p.fileSink("lake", "mapping.fields = 'json'\nmapping.columns = [{name = 'n', type = 'int'}, {name = 'user'}]") +
		"format = 'parquet'\ntypes.user = 'struct<id:bigint>'\n"
	r := p.up()
	p.save("id:bigint", "id:bigint,name:string")
	if got := fmt.Sprint(r.reload().Warnings); strings.Contains(got, "changes from") {
		t.Errorf("a new member warns: %s", got)
	}
	p.save("'int'", "'float'", "id:bigint", "id:string")
	got := fmt.Sprint(r.reload().Warnings)
	if !strings.Contains(got, `"n" changes from INT64 to DOUBLE`) || !strings.Contains(got, `"user.id" changes from INT64 to STRING`) {
		t.Errorf("the warnings are %s", got)
	}
}
