package reload

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/sinks"
)

const ownValue = `value = "${env:RELOAD_TEST_VALUE}"`

// expectSharedChange checks that a change reopens the sink, and that nodes cannot differ in it.
func expectSharedChange(t *testing.T, from, to *Snapshot) {
	t.Helper()
	if p := Compare(from, to); p.Refusal != nil || !slices.Equal(p.Sinks, []string{"rows"}) || from.Fingerprint == to.Fingerprint {
		t.Errorf("got %+v, with the fingerprints %s and %s", p, from.Fingerprint, to.Fingerprint)
	}
}

func TestNodesMustAgreeOnTheContentOfASchemaFile(t *testing.T) {
	f := newFiles(t)
	with := func(imported string) *Snapshot {
		f.write("part.proto", "syntax = \"proto3\";\n"+imported)
		return f.snapshot(ownValue, "fields = 'protobuf'\nschemaFile = 'order.proto'")
	}
	f.write("order.proto", "\ufeffsyntax = \"proto3\"; import \"part.proto\"; message Order { Part part = 1; }")
	from := with("message Part { int32 a = 1; }\n")
	expectSharedChange(t, from, with("message Part { int32 b = 1; }\n"))
	if windows := with("message Part { int32 a = 1; }\r\n"); windows.Fingerprint != from.Fingerprint {
		t.Error("line ends change the fingerprint")
	}
}

func TestNodesMustAgreeOnTheHashKey(t *testing.T) {
	f := newFiles(t)
	with := func(key string) *Snapshot {
		f.write("key", key)
		return f.snapshot(ownValue, "hash = ['mail']\nhashKey = '${file:key}'")
	}
	from, to := with("first secret"), with("second secret")
	expectSharedChange(t, from, to)
	if shown := fmt.Sprint(Compare(from, to).Changes, to.shared()); strings.Contains(shown, " secret") {
		t.Errorf("the key is shown in %s", shown)
	}
}

func TestAPathMeansTheSameWithAndWithoutQuotes(t *testing.T) {
	f := newFiles(t)
	quoted, bare := f.snapshot(ownValue, `mask = { "user.ssn" = "" }`), f.snapshot(ownValue, `mask = { user.ssn = "" }`)
	if diff := cmp.Diff(sinks.FieldTexts{"user.ssn": ""}, bare.File.Sinks["rows"].Mapping.Mask); diff != "" || quoted.Fingerprint != bare.Fingerprint {
		t.Errorf("the fingerprints are %s and %s: %s", quoted.Fingerprint, bare.Fingerprint, diff)
	}
	expectSharedChange(t, bare, f.snapshot(ownValue, `mask = { user.tin = "" }`))
}
