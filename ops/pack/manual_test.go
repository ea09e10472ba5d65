package main

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// installedManual writes the manual into a directory, as an installation does.
func installedManual(t *testing.T) fs.FS {
	t.Helper()
	t.Chdir("../..")
	files, err := manual()
	must(t, err)
	dir := t.TempDir()
	must(t, writeTree(dir, files))
	return os.DirFS(dir)
}

func eachFile(t *testing.T, tree fs.FS, dir string, visit func(name, text string)) {
	t.Helper()
	must(t, fs.WalkDir(tree, dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := fs.ReadFile(tree, name)
		visit(name, string(text))
		return err
	}))
}

func TestTheInstalledManualHasEveryPage(t *testing.T) {
	installed := installedManual(t)
	eachFile(t, os.DirFS("."), "docs", func(name, _ string) {
		if path.Ext(name) != ".md" {
			return
		}
		if _, err := fs.Stat(installed, name); err != nil {
			t.Error(err)
		}
	})
}

func TestTheInstalledManualHasNoDeadLink(t *testing.T) {
	installed := installedManual(t)
	code := regexp.MustCompile("(?s:```.*?```)|`[^`]+`")
	link := regexp.MustCompile(`\]\(([^)#\s]+)`)
	// Users need pictures, and all that lies in docs/ and ops/. They cannot be sent to the sources.
	needed := regexp.MustCompile("`((docs|ops)/[^`]*|[^`]*\\.(png|svg))` in the source repository")
	links := 0
	eachFile(t, installed, ".", func(name, text string) {
		if path.Ext(name) != ".md" {
			return
		}
		for _, match := range link.FindAllStringSubmatch(code.ReplaceAllString(text, ""), -1) {
			if strings.Contains(match[1], "://") {
				continue
			}
			links++
			if _, err := fs.Stat(installed, path.Join(path.Dir(name), match[1])); err != nil {
				t.Errorf("%s has a dead link: %v", name, err)
			}
		}
		for _, match := range needed.FindAllStringSubmatch(text, -1) {
			t.Errorf("%s links to %s: add that to manualFiles", name, match[1])
		}
	})
	if links == 0 {
		t.Error("no link was found")
	}
}

func TestLinksToTheSourcesBecomeText(t *testing.T) {
	installed := map[string]bool{"docs/b.md": true}
	for text, want := range map[string]string{
		"[The\ndesign](../wal/DESIGN.md#cut).":  "The\ndesign (`wal/DESIGN.md` in the source repository).",
		"[`sinks/example`](../sinks/example)":   "`sinks/example` in the source repository",
		"[`[wal]`](../wal/doc.go)":              "`[wal]` (`wal/doc.go` in the source repository)",
		"[b](b.md#x), [c](#c), [d](https://d/)": "[b](b.md#x), [c](#c), [d](https://d/)",
		"`f[0](x)`\n```go\ng[1](y)\n```":        "`f[0](x)`\n```go\ng[1](y)\n```",
	} {
		got := withoutLinksToSources(plain("docs/a.md", []byte(text)), installed)
		if got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestTheOpenAPIFileStaysWhereReleasesInstalledIt(t *testing.T) {
	installed := installedManual(t)
	want, err := os.ReadFile("gateway/internal/server/admin/openapi.json")
	must(t, err)
	got, err := fs.ReadFile(installed, "gateway/internal/admin/openapi.json")
	if err != nil || string(got) != string(want) {
		t.Errorf("the installed file has %d of %d bytes: %v", len(got), len(want), err)
	}
}
