package config

import (
	"strings"
	"testing"
)

func TestHTTPReceiverBodiesProblems(t *testing.T) {
	for keys, words := range map[string]string{
		`bodies = "strict"`:            "simple, declared",
		`format = "xml"`:               "lines, json, csv, tsv, raw",
		`csv.decimalSeparator = ";"`:   `must be "." or ","`,
		`csv.decimalSeparator = ","`:   `set rows = "objects"`,
		`csv.thousandsSeparator = "."`: "requires csv.decimalSeparator",
		`csv = { rows = "objects", decimalSeparator = ",", thousandsSeparator = "," }`: "must differ",
		`csv.rows = "json"`:                     "text, objects",
		`csv.separator = "ab"`:                  "invalid separator",
		`csv.keepSpaces = true`:                 `set rows = "objects"`,
		`keepHeaders = ["X-*"]`:                 "item 1 is not a valid header name",
		`keepHeaders = ["X-Id", "x-id"]`:        "twice",
		`keepHeaders = ["authorization"]`:       "credential",
		`keepHeaders = ["X_API_KEY"]`:           "credential",
		`keepHeaders = ["X-Hub-Signature-256"]`: "credential",

		`keepHeaders = ["x-proof"]
		signature = { scheme = "hmac-sha256", header = "X-Proof", secrets = ["s"] }`: "credential",
	} {
		if _, err := parseHTTPReceiver("listen = \"127.0.0.1:8421\"\n" + keys); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%s: %v", keys, err)
		}
	}
}
