package node

import (
	"fmt"
	"strings"
	"testing"
)

func TestAReportLacksTheSecretsOfEarlierReloads(t *testing.T) {
	t.Parallel()
	p := reloadablePlace(t, newBroker(t, 1, "clicks"), "clicks")
	r := p.up()
	for i := range 20 { // more than the node keeps
		secret := fmt.Sprintf("swordfish-%02d", i)
		p.node = fmt.Sprintf("token = %q", secret)
		p.save()
		r.reload()
		r.logger.Warn("a server has quoted it", "error", secret)
	}
	if log := r.ownReport(t.Context()).Files["log.txt"]; strings.Contains(log, "swordfish") || strings.Count(log, "a server has quoted") != 20 {
		t.Errorf("log.txt:\n%s", log)
	}
}
