package internal_test

import (
	"slices"
	"strings"
	"testing"
)

// Depending on sinks/kinds links every kind of sink and its client libraries into a binary. Other
// packages receive the kinds as a config.Kinds, and their tests import only the kinds that they use.
const allKinds = "sinks/kinds"

// suppliersOfAllKinds lists the packages whose product code may depend on sinks/kinds.
var suppliersOfAllKinds = []string{"cmd/forebay", "gateway", gateway + "cli", gateway + "describe"}

// testedWithAllKinds lists the other packages whose tests may depend on sinks/kinds. Their tests
// either cover every kind, or need a kind below sinks/internal, which the gateway cannot import
// individually.
var testedWithAllKinds = []string{
	gateway + "config",
	gateway + "node",
	gateway + "node/status",
	gateway + "test/e2e",
	cluster + "reload",
	recovery + "adopt",
	setup + "scaffold",
	setup + "validate",
}

func TestFewPackagesLinkEveryKindOfSink(t *testing.T) {
	deps := list(t, `{{join .Deps " "}}`, "forebay/...")
	linksAll := func(pkg string) bool { return pkg == allKinds || slices.Contains(deps[pkg], allKinds) }
	for pkg := range deps {
		if slices.Contains(deps[pkg], allKinds) && !slices.Contains(suppliersOfAllKinds, pkg) {
			t.Errorf("%s depends on %s: accept a config.Kinds from the caller instead", pkg, allKinds)
		}
	}
	for pkg, imports := range list(t, `{{join .TestImports " "}} {{join .XTestImports " "}}`, "forebay/...") {
		if slices.Contains(suppliersOfAllKinds, pkg) {
			continue
		}
		through := slices.IndexFunc(imports, linksAll)
		listed := slices.Contains(testedWithAllKinds, pkg)
		switch {
		case through >= 0 && !listed:
			t.Errorf("the tests of %s link every kind of sink by importing %s: "+
				"pass only the kinds that they use to config.BuiltIn", pkg, imports[through])
		case through < 0 && listed:
			t.Errorf("the tests of %s do not need %s: remove it from testedWithAllKinds", pkg, allKinds)
		}
	}
}

func TestConfigDependsOnNoSink(t *testing.T) {
	// sinks/kinds imports each kind directly.
	kinds := list(t, `{{join .Imports " "}}`, "forebay/"+allKinds)[allKinds]
	for _, dep := range list(t, `{{join .Deps " "}}`, "forebay/"+gateway+"config")[gateway+"config"] {
		isKind := dep != "sinks" && slices.Contains(kinds, dep)
		if isKind || strings.HasPrefix(dep, "sinks/sqlsink") {
			t.Errorf("config depends on %s, so every package that reads a configuration links it", dep)
		}
	}
}
