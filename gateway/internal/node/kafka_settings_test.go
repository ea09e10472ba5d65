package node

import (
	"fmt"
	"strings"
	"testing"

	"forebay/gateway/internal/cluster/membership"
	"forebay/gateway/internal/config"
)

func TestALoginUsesTheConfigurationInForce(t *testing.T) {
	p := newPlace(t, nil, "in")
	withPassword := func(password string) *config.File {
		p.kafka = fmt.Sprintf(`sasl = { mechanism = "PLAIN", user = "u", password = %q }`, password)
		return p.config()
	}
	first := withPassword("old")
	local := newNode(Options{Config: first, Logger: discard()}, p.machine).makeLanes(nil, membership.Bootstrap{Lanes: 1})[0]
	settings, err := local.receiverConfig(first.Sources()[0], 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	local.node.inForce.SetFile(withPassword("new"))
	if _, sent, err := settings.Login.Authenticate(t.Context(), ""); err != nil || !strings.HasSuffix(string(sent), "new") {
		t.Errorf("the login sends %q, %v; want the new password", sent, err)
	}
}
