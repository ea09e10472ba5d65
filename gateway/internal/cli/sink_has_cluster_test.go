package cli

import (
	"strings"
	"testing"
)

// One copy of a log cannot move a sink's cursor. The refusal names a command that can.
func TestSinkHasWithSeveralVoters(t *testing.T) {
	_, config := lastDisk(t, `"lanes":[0],"cluster":1`)
	code, _, say := forebay(t, "", strings.Fields("wal repair --sink-has fast=0-1 -c "+config)...)
	if code != exitFailure || !strings.Contains(say, "--sink-has would change only this node's copy") {
		t.Fatalf("exit code %d\n%s", code, say)
	}
	remedy := strings.Replace(only(t, say, "forebay operator recover"), "-c FILE", "-c "+config, 1)
	if code, out, say := forebay(t, "forebay\n", strings.Fields(remedy)[1:]...); code != exitOK || !strings.Contains(remedy, "--sink-has fast=0-1") {
		t.Fatalf("%s: exit code %d\n%s%s", remedy, code, out, say)
	}
}
