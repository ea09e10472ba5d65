package scaffold

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/tomldoc"
	"forebay/internal/base/dirs"
	"forebay/sinks"
)

// file is one file to write. Its path is relative, with one folder at most.
type file struct {
	path string
	data []byte
	mode fs.FileMode
}

// outside returns the path of a file as the user sees it.
func (p *plan) outside(path string) string { return filepath.Join(p.dir, path) }

// configurationOf returns the path of a node's file. Each node of a cluster has a folder.
func (p *plan) configurationOf(n node) string { return filepath.Join(n.id, filepath.Base(p.Path)) }

// filesOf returns a configuration with all that it names.
func (p *plan) filesOf(n node, d tomldoc.Document, withRegistry bool) []file {
	files := []file{{path: p.configurationOf(n), data: d.Bytes(), mode: 0o644}}
	secrets := p.to.secrets
	if withRegistry {
		secrets = slices.Concat(secrets, p.registry.secrets)
	}
	for _, s := range secrets {
		s.path = filepath.Join(n.id, s.path)
		files = append(files, s)
	}
	if n.id != "" {
		files = append(files, p.certificate(n.id, n.id+".crt"), p.certificate(n.id, n.id+".key"), p.certificate(n.id, "ca.crt"))
	}
	return files
}

// files returns all that Write makes.
func (p *plan) files() (files []file) {
	for _, n := range p.nodes {
		files = append(files, p.filesOf(n, p.configuration(n), p.content.framed)...)
	}
	if len(p.nodes) > 1 {
		files = append(files, p.certificate(authorityDir, "ca.crt"), p.certificate(authorityDir, "ca.key"))
	}
	return files
}

// checkRoom refuses files and logs that are there already, before Kafka is asked.
func (p *plan) checkRoom() error {
	for _, f := range p.files() {
		if _, err := os.Lstat(p.outside(f.path)); err == nil {
			return errExists(p.outside(f.path))
		}
	}
	for _, n := range p.nodes {
		if !n.remote && holdsFiles(n.dataDir) {
			return fmt.Errorf("data directory %s is not empty, and may contain another gateway's log: choose another directory with --data-dir", n.dataDir)
		}
		if p.to.kind == "file" && dirs.Contains(p.to.path, n.dataDir) {
			return usage("--to %s would also contain the data directory %s: give the sink its own directory", p.to.path, n.dataDir)
		}
	}
	return nil
}

// holdsFiles passes the root of an empty file system.
func holdsFiles(dir string) bool {
	entries, _ := os.ReadDir(dir) // a directory that cannot be read is left to `forebay validate`
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" })
}

func errExists(path string) error {
	return fmt.Errorf("%s already exists, and init never overwrites files: choose another directory with --config DIR/forebay.toml", path)
}

// load reads a draft of the first node's configuration. Its problems are about the options, and
// name neither the temporary file nor a line of it.
func (p *plan) load(d tomldoc.Document, read func(string, ...sinks.Kind) (*config.File, error)) (*config.File, error) {
	dir, err := os.MkdirTemp(p.staging, "draft")
	if err != nil {
		return nil, err
	}
	if err := createAll(dir, p.filesOf(p.nodes[0], d, true)); err != nil {
		return nil, err
	}
	f, err := read(filepath.Join(dir, p.configurationOf(p.nodes[0])))
	var problems config.Problems
	if !errors.As(err, &problems) {
		return f, err
	}
	var errs []error
	for _, problem := range problems {
		errs = append(errs, fmt.Errorf("%s: %s", problem.Key, problem.Message))
	}
	return nil, usageError{errors.Join(errs...)}
}

// createAll makes new files below dir. After an error it removes what it has made.
func createAll(dir string, files []file) (err error) {
	var made []string
	defer func() {
		if err != nil {
			for _, path := range slices.Backward(made) {
				os.Remove(path)
			}
		}
	}()
	for _, f := range files {
		path := filepath.Join(dir, f.path)
		if _, err := os.Stat(filepath.Dir(path)); errors.Is(err, fs.ErrNotExist) {
			if err := dirs.Make(filepath.Dir(path), 0o755); err != nil {
				return err
			}
			made = append(made, filepath.Dir(path))
		}
		out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode)
		if errors.Is(err, fs.ErrExist) {
			return errExists(path)
		}
		if err != nil {
			return err
		}
		made = append(made, path)
		_, err = out.Write(f.data)
		if err = errors.Join(err, out.Sync(), out.Close()); err != nil {
			return err
		}
	}
	return nil
}
