package config

import (
	"fmt"
	"strings"
	"testing"

	"forebay/sinks/kinds"
)

func parseHTTPReceiver(keys string) (*File, error) {
	return Parse("forebay.toml", []byte("[node]\ndataDir = \"/data\"\n[sinks.out.stdout]\n[receivers.web.http]\n"+keys), BuiltIn(kinds.All()...))
}

func TestHTTPReceiverProblems(t *testing.T) {
	const listen = "listen = \"127.0.0.1:8421\"\n"
	for keys, words := range map[string]string{
		`listen = "8421"`:                          "address with a port",
		`listen = "127.0.0.1:8420"`:                "already used by node.http",
		listen + `topics = ["a:b"]`:                "invalid topic name",
		listen + `topics = ["a", "a"]`:             "twice",
		listen + `tokens = ["hunter2", ""]`:        "token 2 is empty",
		listen + `maxBodyBytes = "65MiB"`:          "64MiB",
		listen + `maxKeys = 0`:                     "maxKeys",
		listen + "[receivers.two.http]\n" + listen: "already used by receivers.two.http.listen",
	} {
		if _, err := parseHTTPReceiver(keys); err == nil || !strings.Contains(err.Error(), words) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", keys, err)
		}
	}
}

func TestHTTPReceiverWarnsAndHidesItsTokens(t *testing.T) {
	t.Setenv("WEB_TOKEN", "hunter3")
	for keys, words := range map[string]string{
		`listen = "127.0.0.1:8421"`: "[]",
		`listen = ":8421"`:          "requires no token",
		"listen = \":8421\"\ntokens = [\"hunter2\", \"${env:WEB_TOKEN}\"]": "clear text",
	} {
		f, err := parseHTTPReceiver(keys)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(f.Warnings()); !strings.Contains(got, words) {
			t.Errorf("%s: the warnings are %s", keys, got)
		}
		if text, err := f.Render(); err != nil || strings.Contains(text, "hunter") {
			t.Errorf("%v\n%s", err, text)
		}
		if tokens := f.Receivers["web"].HTTP.Tokens; len(tokens) > 0 && (tokens[0] != "hunter2" || tokens[1] != "hunter3") {
			t.Error("the tokens are not those of the file")
		}
	}
}
