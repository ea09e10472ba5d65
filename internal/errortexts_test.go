package internal_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// readsErrorText lists the functions that may search or cut the text of an error, with the reason.
var readsErrorText = map[string]string{
	"gateway/internal/config/load.go: parse":         "go-toml offers its message only with a prefix",
	"receiver/internal/kafkaconn/fetch.go: TooLarge": "franz-go has no type for an answer that is too large",
	"sinks/internal/cloud/login.go: LoginFailed":     "the clouds' libraries print an answer over many lines",
	"sinks/mapping/reasons.go: oneLine":              "expr prints the source below its message",
	"sinks/postgres/connect.go: connConfig":          "pgx quotes the connection string before the reason",
	"sinks/sqlite/check.go: compile":                 "SQLite has one code for all errors of a statement",
	"sinks/sqlite/errors.go: bare":                   "the driver puts its own words around SQLite's message",
	"sinks/sqlite/tx.go: Define":                     "SQLite has one code for all errors of a statement",
	"internal/api/api.go: OneLine":                   "it joins the lines, and reads and drops nothing",
	"internal/base/setting/report.go: Failure":       "it gives each line a position, and reads and drops nothing",

	"sinks/internal/s3store/credentials.go: isAbsent": "ini and os have no type for a missing section or home",
	"sinks/postgres/connect_errors.go: splitAttempt":  "pgx has no field for an attempt's address",

	"gateway/internal/setup/connect/source_tree.go: decodeYAML": "yaml has no type for its errors, and can quote a password as an anchor",
}

// TestErrorTextsAreNotTakenApart: a caller learns about our errors from fields and sentinels.
// The wording can then change without breaking another room.
func TestErrorTextsAreNotTakenApart(t *testing.T) {
	seen := map[string]bool{}
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != ".." && (strings.HasPrefix(entry.Name(), ".") || strings.HasSuffix(entry.Name(), "test")):
			return filepath.SkipDir // packages such as logtest serve tests
		case entry.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, function := range errorTextReaders(file) {
			place := strings.TrimPrefix(filepath.ToSlash(path), "../") + ": " + function
			seen[place] = true
			if readsErrorText[place] == "" {
				t.Errorf("%s searches or cuts the text of an error: give the error a field", place)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for place := range readsErrorText {
		if !seen[place] {
			t.Errorf("%s reads no text of an error: take it off the list", place)
		}
	}
}

func TestErrorTextReadersAreFound(t *testing.T) {
	const source = `package p
		func searches()  { strings.Contains(err.Error(), "x") }
		func nested()    { strings.HasPrefix(strings.ToLower(e.cause.Error()), "x") }
		func kept()      { text := err.Error(); strings.Cut(text, ":") }
		func matches()   { pattern.FindStringSubmatch(err.Error()) }
		func slices()    { _ = err.Error()[3:] }
		func prints()    { fmt.Println(strings.ToUpper(err.Error())) }
		func otherText() { strings.Cut(text, ":") }
		var literal = func() { strings.Split(err.Error(), ":") }`
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"searches", "nested", "kept", "matches", "slices", "a declaration"}
	if got := errorTextReaders(file); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// searching matches the functions of package strings that search or cut, and the methods of a
// regular expression.
var searching = regexp.MustCompile(`^strings\.(Contains|Count|Cut|Fields|Has|Index|LastIndex|Lines|Replace|Split|Trim(Left|Right|Prefix|Suffix|Func|$))` +
	`|\.(Match|Find|FindAll|ReplaceAll|ReplaceAllLiteral)String`)

// errorTextReaders names the functions of a file that search or cut the result of an Error method.
// It follows a text into a local variable, but not into another function.
func errorTextReaders(file *ast.File) (functions []string) {
	for _, declaration := range file.Decls {
		name, reads, texts := "a declaration", false, errorTexts{}
		if function, ok := declaration.(*ast.FuncDecl); ok {
			name = function.Name.Name
		}
		for node := range ast.Preorder(declaration) {
			switch n := node.(type) {
			case *ast.AssignStmt:
				texts.note(n)
			case *ast.SliceExpr:
				reads = reads || texts.is(n.X)
			case *ast.CallExpr:
				reads = reads || (searching.MatchString(types.ExprString(n.Fun)) && slices.ContainsFunc(n.Args, texts.within))
			}
		}
		if reads {
			functions = append(functions, name)
		}
	}
	return functions
}

// errorTexts holds the names of the variables that were assigned the text of an error.
type errorTexts map[string]bool

func (e errorTexts) note(assignment *ast.AssignStmt) {
	for i, value := range assignment.Rhs {
		if variable, ok := assignment.Lhs[i].(*ast.Ident); ok && e.is(value) {
			e[variable.Name] = true
		}
	}
}

func (e errorTexts) is(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.Ident:
		return e[n.Name]
	case *ast.CallExpr:
		method, ok := n.Fun.(*ast.SelectorExpr)
		return ok && method.Sel.Name == "Error" && len(n.Args) == 0
	}
	return false
}

func (e errorTexts) within(expression ast.Expr) bool {
	return slices.ContainsFunc(slices.Collect(ast.Preorder(expression)), e.is)
}
