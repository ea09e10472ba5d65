package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestSignatureIsCheckedAndHidden(t *testing.T) {
	for keys, words := range map[string]string{
		`scheme = "github", secrets = ["hunter2"]`:               "can resend it",
		`scheme = "github"`:                                      "signature.secrets",
		`scheme = "github", secrets = "hunter2"`:                 "signature.secrets",
		`scheme = "github", secrets = ["hunter2", ""]`:           "secret 2 is empty",
		`secrets = ["hunter2"]`:                                  "standard-webhooks",
		`scheme = "hmac-sha256", secrets = ["hunter2"]`:          "name of the header",
		`scheme = "stripe", header = "X", secrets = ["hunter2"]`: "applies only to scheme",
		`scheme = "standard-webhooks", secrets = ["hunter2!"]`:   "base64",
		`scheme = "standard-webhooks", secrets = ["whsec_"]`:     "base64",
	} {
		f, err := parseHTTPReceiver("listen = \":8421\"\nsignature = { " + keys + " }")
		said := fmt.Sprint(err)
		if err == nil {
			shown, _ := f.Render()
			said = fmt.Sprint(f.Warnings(), shown)
		}
		if !strings.Contains(said, words) || strings.Contains(said, "hunter") || strings.Contains(said, "requires no token") {
			t.Errorf("%s: %s", keys, said)
		}
	}
}
