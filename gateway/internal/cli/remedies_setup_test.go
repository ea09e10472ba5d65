package cli

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// withNode puts lines into the table [node] of the configuration.
func (d *harness) withNode(lines string) {
	d.t.Helper()
	change(d.t, d.path("forebay.toml"), func(text []byte) []byte {
		return bytes.Replace(text, []byte("[node]\n"), []byte("[node]\n"+lines), 1)
	})
}

// TestRemediesForAWrongConfiguration: the correction that a start asks for is enough.
func TestRemediesForAWrongConfiguration(t *testing.T) {
	t.Parallel()
	d, again := withLog(t)
	for _, c := range []struct {
		name, lines string
		says        string // ends with the key to set or to leave out
	}{
		{"another node", "id = \"n2\"\n", `belongs to node \"n1\", but this is node \"n2\": correct node.id or node.dataDir`},
		{"another gateway", "gateway = \"other\"\n", `belongs to gateway \"forebay\", but this is gateway \"other\": correct node.gateway or node.dataDir`},
	} {
		d.withNode(c.lines)
		if message := d.fails(); !strings.Contains(message, c.says) {
			t.Errorf("%s: %s", c.name, message)
		}
		change(t, d.path("forebay.toml"), func(text []byte) []byte { return bytes.Replace(text, []byte(c.lines), nil, 1) })
	}
	// A misspelled key is answered with the key that was meant.
	change(t, d.path("forebay.toml"), func(text []byte) []byte { return bytes.Replace(text, []byte("retention"), []byte("retenton"), 1) })
	out := wants(t, exitBadConfig, "forebay validate -c "+d.path("forebay.toml"))
	meant := regexp.MustCompile(`did you mean (\w+)\?`).FindStringSubmatch(out)
	if meant == nil {
		t.Fatal(out)
	}
	change(t, d.path("forebay.toml"), func(text []byte) []byte { return bytes.Replace(text, []byte("retenton"), []byte(meant[1]), 1) })
	wants(t, exitOK, "forebay validate -c "+d.path("forebay.toml"))
	again()
}

// Another process holds the data directory or the address. The operator can choose a different
// one, or end that process.
func TestRemediesForAnotherProcess(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	stop := d.run("[sinks.out.stdout]\n")
	taken := d.address
	for _, c := range []struct{ says, old, new string }{
		{"or configure a different address", taken, "127.0.0.1:0"},
		{"or set a different node.dataDir", d.path("data"), d.path("other")},
	} {
		var log bytes.Buffer
		code := (&program{out: &log, err: &log}).run(bounded(t), []string{"run", "-c", d.path("forebay.toml")})
		if code != exitTryAgain || !strings.Contains(log.String(), c.says) {
			t.Errorf("exit code %d\n%s", code, log.String())
		}
		change(t, d.path("forebay.toml"), func(text []byte) []byte { return bytes.Replace(text, []byte(c.old), []byte(c.new), 1) })
	}
	stop()
	d.run("[sinks.out.stdout]\n")()
}

// TestRemediesForAnUnreachableNode: each error of a command says how to reach the node.
func TestRemediesForAnUnreachableNode(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	certs := d.path("certs")
	wants(t, exitOK, "forebay operator certificates "+certs+" localhost")
	d.configure("[sinks.out.stdout]\n")
	_, port, err := net.SplitHostPort(d.address)
	if err != nil {
		t.Fatal(err)
	}
	d.withNode(fmt.Sprintf("token = \"secret\"\ntls = { cert = %q, key = %q }\n", certs+"/localhost.crt", certs+"/localhost.key"))
	gateway := d.process(nil, os.Stderr)
	d.await("the node to listen", func() bool {
		conn, err := net.Dial("tcp", d.address)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	})
	wantsTLS := wants(t, exitUnavailable, "forebay status --addr localhost:"+port)
	address := regexp.MustCompile(`use (https://\S+) as the address \(--addr`).FindStringSubmatch(wantsTLS)
	if address == nil {
		t.Fatal(wantsTLS)
	}
	ask := "export SSL_CERT_FILE=" + certs + "/ca.crt; "
	d.await("the node to know its sinks", func() bool {
		out, code := shell(t, ask+"forebay status --addr "+address[1])
		return (code == exitOK && strings.Contains(out, "stdout")) || strings.Contains(out, "out ")
	})
	refused := wants(t, exitFailure, ask+"forebay sinks pause out --addr "+address[1])
	if !strings.Contains(refused, "set FOREBAY_TOKEN for the command line") {
		t.Error(refused)
	}
	wants(t, exitOK, ask+"FOREBAY_TOKEN=secret forebay sinks pause out --addr "+address[1])
	if _, err := gateway.stop(); err != nil {
		t.Error(err)
	}
	wants(t, exitUnavailable, ask+"forebay status --addr "+address[1])
}

// For every command, a usage error names a help command that works.
func TestWhatIsTypedWrongNamesItsHelp(t *testing.T) {
	typed := 0
	var each func(c *cobra.Command)
	each = func(c *cobra.Command) {
		for _, child := range c.Commands() {
			each(child)
		}
		if c.Name() == "help" || c.Name() == "completion" || (c.HasParent() && c.Parent().Name() == "completion") {
			return
		}
		_, _, said := forebay(t, "", append(strings.Fields(c.CommandPath())[1:], "--no-such-flag")...)
		help := regexp.MustCompile(`\(see (forebay[a-z -]* --help)\)`).FindStringSubmatch(said)
		if help == nil {
			t.Errorf("%s: %s", c.CommandPath(), said)
			return
		}
		typed++
		if code, out, errs := forebay(t, "", strings.Fields(help[1])[1:]...); code != exitOK || !strings.Contains(out, "Usage:") {
			t.Errorf("%s: exit code %d\n%s%s", help[1], code, out, errs)
		}
	}
	each((&program{}).root())
	if typed < 30 {
		t.Errorf("only %d were typed", typed)
	}
}
