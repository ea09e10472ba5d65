package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/editors"
)

// TestDocsReferenceIsComplete compares the reference entries with the code, in both directions.
// An entry is a row of a table under docs/. The table's first column is headed by the kind of
// thing, and each of its cells has one name in backquotes.
func TestDocsReferenceIsComplete(t *testing.T) {
	pages := markdownPages(t)
	for kind, names := range map[string][]string{
		"key":     keyRowNames(),
		"command": commandPaths(docCommandTree()),
		"metric":  declaredMetrics(t),
		"route":   declaredRoutes(t),
	} {
		t.Run(kind, func(t *testing.T) {
			if len(names) == 0 {
				t.Fatal("the code has none")
			}
			entries := referenceEntries(pages, kind)
			for _, name := range names {
				if on := entries[name]; len(on) != 1 {
					t.Errorf("%s has %d entries %v, want 1", name, len(on), on)
				} else if !strings.HasPrefix(on[0], "docs/reference/") {
					t.Errorf("the entry of %s is in %s, outside the reference", name, on[0])
				}
			}
			for _, name := range slices.Sorted(maps.Keys(entries)) {
				if !slices.Contains(names, name) {
					t.Errorf("%v has an entry for %s, which does not exist", entries[name], name)
				}
			}
		})
	}
}

func TestDocsHaveEveryCommandOnOnePage(t *testing.T) {
	const page = "docs/reference/commands.md"
	entries := referenceEntries(markdownPages(t), "command")
	for _, name := range commandPaths(docCommandTree()) {
		if !slices.Contains(entries[name], page) {
			t.Errorf("%s has no row for %s", page, name)
		}
	}
}

// referenceEntries returns, for each name, the page of each of its entries.
func referenceEntries(pages []markdownPage, kind string) map[string][]string {
	table := regexp.MustCompile(`(?m)^\| *` + kind + ` *\|.*\n\|[-:| ]+\n((?:\|.*\n?)*)`)
	arguments := regexp.MustCompile(` [^a-z].*`)
	entries := map[string][]string{}
	for _, page := range pages {
		if !strings.HasPrefix(page.path, "docs/") {
			continue
		}
		for _, match := range table.FindAllStringSubmatch(page.prose, -1) {
			for row := range strings.Lines(match[1]) {
				name := strings.Trim(strings.Split(row, "|")[1], " `")
				if kind == "command" {
					name = arguments.ReplaceAllString(name, "")
				}
				entries[name] = append(entries[name], page.path)
			}
		}
	}
	return entries
}

// configurationKeys returns every key that takes a value, such as "sinks.NAME.file.dir".
func configurationKeys() []string {
	var keys []string
	for _, key := range config.Keys(builtInKinds()) {
		keys = append(keys, strings.ReplaceAll(key.Name, "[]", ""))
	}
	return keys
}

// keyRowNames returns the rows that the tables of keys must have.
func keyRowNames() []string {
	var names []string
	for _, key := range slices.DeleteFunc(configurationKeys(), describedInProse) {
		names = append(names, editors.RowName(key))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// describedInProse reports whether the key has no row, because its page refers to that of another
// kind of sink, and says what differs.
func describedInProse(key string) bool {
	return regexp.MustCompile(`^sinks\.NAME\.iceberg\.(s3|hdfs|gcs|azure)\.` +
		`|\.(http|opensearch|clickhouse)\.(oauth|sigv4)\.|^sinks\.NAME\.(http|opensearch|clickhouse)\.tls\.` +
		`|\.(opensearch|clickhouse)\.(max\w+|inFlight|requestTimeout|compression|headers|user|password|token)$`).MatchString(key)
}

// commandPaths returns the commands that do something, such as "forebay wal ls". The shells
// below "completion" count as its argument.
func commandPaths(c *cobra.Command) []string {
	if !c.HasSubCommands() || c.Name() == "completion" {
		return []string{c.CommandPath()}
	}
	var paths []string
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			paths = append(paths, commandPaths(sub)...)
		}
	}
	return paths
}

// declaredMetrics reads the names from the source. A running node would not show the metrics that
// have no series yet. Only files that import Prometheus count: SQL tables have such names too.
func declaredMetrics(t *testing.T) []string {
	t.Helper()
	return declaredStrings(t, regexp.MustCompile(`^forebay_\w+$`), func(_, text string) bool {
		return strings.Contains(text, `client_golang/prometheus"`)
	})
}

// declaredRoutes reads the patterns of the HTTP server from the source. The documents write the
// wildcard {name} as NAME.
func declaredRoutes(t *testing.T) []string {
	t.Helper()
	pattern := regexp.MustCompile(`^(GET|POST|PUT|PATCH|DELETE) /\S*$`)
	routes := declaredStrings(t, pattern, func(name, _ string) bool {
		return strings.HasPrefix(name, "gateway/internal/server/admin/")
	})
	wildcard := regexp.MustCompile(`\{\w+\}`)
	for i, route := range routes {
		routes[i] = wildcard.ReplaceAllStringFunc(route, func(w string) string {
			return strings.ToUpper(strings.Trim(w, "{}"))
		})
	}
	return routes
}

// declaredStrings returns the string literals that match pattern, in the product files that
// include chooses. A helper may add its parameter to such a literal. The literal then stands for
// one string for each call of that helper in the package.
func declaredStrings(t *testing.T, pattern *regexp.Regexp, include func(name, text string) bool) []string {
	t.Helper()
	packages := map[string][]*ast.File{}
	for _, name := range projectFiles(t, ".go") {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		if text := projectFile(t, name); include(name, text) {
			file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			packages[path.Dir(name)] = append(packages[path.Dir(name)], file)
		}
	}
	found := map[string]bool{}
	for _, files := range packages {
		for _, file := range files {
			ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
				if text, ok := goStringLiteral(n); ok && pattern.MatchString(text) {
					for _, suffix := range literalSuffixes(stack, files) {
						found[text+suffix] = true
					}
				}
				return true
			})
		}
	}
	return slices.Sorted(maps.Keys(found))
}

func goStringLiteral(n ast.Node) (text string, ok bool) {
	literal, ok := n.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(literal.Value)
	return text, err == nil
}

// literalSuffixes takes the ancestors of a literal. For `literal + parameter` it returns the
// arguments that callers pass for the parameter. Otherwise it returns one empty suffix.
func literalSuffixes(stack []ast.Node, files []*ast.File) []string {
	sum, ok := stack[len(stack)-1].(*ast.BinaryExpr)
	if !ok {
		return []string{""}
	}
	for i, ancestor := range slices.Backward(stack) {
		var helper ast.Expr
		var signature *ast.FuncType
		switch f := ancestor.(type) {
		case *ast.FuncDecl:
			helper, signature = f.Name, f.Type
		case *ast.FuncLit:
			assignment, ok := stack[i-1].(*ast.AssignStmt)
			if !ok {
				continue
			}
			helper, signature = assignment.Lhs[0], f.Type
		default:
			continue
		}
		var parameters []string
		for _, field := range signature.Params.List {
			for _, name := range field.Names {
				parameters = append(parameters, name.Name)
			}
		}
		if at := slices.Index(parameters, goName(sum.Y)); at >= 0 {
			return literalArguments(files, goName(helper), at)
		}
	}
	return []string{""}
}

// literalArguments returns the strings that calls of a function have at one position.
func literalArguments(files []*ast.File, function string, at int) []string {
	var arguments []string
	for _, file := range files {
		for n := range ast.Preorder(file) {
			if call, ok := n.(*ast.CallExpr); ok && goName(call.Fun) == function && at < len(call.Args) {
				if text, ok := goStringLiteral(call.Args[at]); ok {
					arguments = append(arguments, text)
				}
			}
		}
	}
	return arguments
}

// goName returns the last name of x or x.y, and "" for other expressions.
func goName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}
