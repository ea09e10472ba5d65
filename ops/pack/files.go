package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// file is a file, or a directory if its name ends with a slash.
type file struct {
	name  string
	mode  int64
	owner int // the id of both user and group
	data  []byte
}

func plain(name string, data []byte) file { return file{name: name, mode: 0o644, data: data} }

func sorted(files []file) []file {
	return slices.SortedStableFunc(slices.Values(files), func(a, b file) int { return strings.Compare(a.name, b.name) })
}

// below returns the files with a directory in front of their names.
func below(dir string, files []file) []file {
	files = slices.Clone(files)
	for i := range files {
		files[i].name = dir + "/" + files[i].name
	}
	return files
}

// copied says which files of the checkout go to which directory below the prefix.
var copied = map[string][]string{
	"lib/systemd/system": {"ops/forebay.service"},
	"share/forebay":      {"ops/*.toml"},
}

// completions says where each shell looks for its script.
var completions = map[string]string{
	"bash": "share/bash-completion/completions/forebay",
	"zsh":  "share/zsh/site-functions/_forebay",
	"fish": "share/fish/vendor_completions.d/forebay.fish",
}

// describe fills in the version and the shared files. program must run on this machine.
func (r *release) describe(ctx context.Context, program string) error {
	version, err := output(ctx, nil, program, "version")
	if err != nil {
		return err
	}
	if _, err := fmt.Sscanf(string(version), "forebay %s", &r.version); err != nil {
		return fmt.Errorf("reading the version from %q: %w", version, err)
	}
	for dir, patterns := range copied {
		files, err := read(patterns...)
		if err != nil {
			return err
		}
		r.shared = append(r.shared, below(dir, files)...)
	}
	documents, err := manual()
	if err != nil {
		return err
	}
	r.shared = append(r.shared, below("share/doc/forebay", documents)...)
	for shell, name := range completions {
		script, err := output(ctx, nil, program, "completion", shell)
		if err != nil {
			return err
		}
		r.shared = append(r.shared, plain(name, script))
	}
	dir := filepath.Join(r.work, "man")
	// FOREBAY_ADDR would show as the default of --addr.
	if _, err := output(ctx, withoutSettings(), program, "man", dir, "--date", r.date.Format(time.DateOnly)); err != nil {
		return err
	}
	pages, err := read(filepath.Join(dir, "*.1"))
	for _, page := range pages {
		r.shared = append(r.shared, plain("share/man/man1/"+page.name+".gz", gzipped(page.data)))
	}
	return err
}

// withoutSettings empties each variable of the environment that the program may read.
func withoutSettings() (environment []string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "FOREBAY_") {
			environment = append(environment, name+"=")
		}
	}
	return environment
}

// read reads the files that match the patterns, and names them without their directories.
func read(patterns ...string) ([]file, error) {
	files, err := readWithPaths(patterns...)
	for i := range files {
		files[i].name = path.Base(files[i].name)
	}
	return files, err
}

// readWithPaths reads the files that match the patterns, and names them by their paths.
func readWithPaths(patterns ...string) (files []file, err error) {
	for _, pattern := range patterns {
		names, err := filepath.Glob(pattern)
		if err != nil || len(names) == 0 {
			return nil, fmt.Errorf("no file matches %s: run this command from the root of the repository", pattern)
		}
		for _, name := range names {
			if base := filepath.Base(name); base[0] == '.' || strings.HasSuffix(base, "~") {
				continue // an editor's swap or backup file
			}
			data, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			files = append(files, plain(filepath.ToSlash(name), data))
		}
	}
	return files, nil
}

// files returns all that is installed below the prefix on a platform.
func (r *release) files(ctx context.Context, p platform) ([]file, error) {
	built, err := r.build(ctx, p)
	if err != nil {
		return nil, err
	}
	program, err := os.ReadFile(built)
	if err != nil {
		return nil, err
	}
	notices, err := r.notices(ctx, p)
	own := []file{{name: "bin/forebay", mode: 0o755, data: program}, plain("share/doc/forebay/NOTICES", notices)}
	return sorted(slices.Concat(r.shared, own)), err
}

// withInstaller adds install.sh, and the scripts that it runs.
func withInstaller(files []file) ([]file, error) {
	scripts, err := read("ops/scripts/*.sh")
	for i, script := range scripts {
		if script.name == "install.sh" {
			scripts[i].mode = 0o755
		} else {
			scripts[i].name = "scripts/" + script.name
		}
	}
	return slices.Concat(files, scripts), err
}

func writeTree(dir string, files []file) error {
	for _, f := range files {
		name := filepath.Join(dir, f.name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, f.data, fs.FileMode(f.mode)); err != nil {
			return err
		}
	}
	return nil
}

// withDirectories adds the directories that the files lie in, and sorts all.
func withDirectories(files []file) []file {
	all := slices.Clone(files)
	for _, f := range files {
		for dir := path.Dir(strings.TrimSuffix(f.name, "/")); dir != "."; dir = path.Dir(dir) {
			all = append(all, file{name: dir + "/", mode: 0o755})
		}
	}
	return slices.CompactFunc(sorted(all), func(a, b file) bool { return a.name == b.name })
}

func tarred(files []file, date time.Time) ([]byte, error) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, f := range withDirectories(files) {
		header := &tar.Header{Name: f.name, Mode: f.mode, Uid: f.owner, Gid: f.owner, Size: int64(len(f.data)), ModTime: date}
		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return archive.Bytes(), err
}

func gzipped(data []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(data) // a buffer does not fail
	_ = w.Close()
	return packed.Bytes()
}
