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
)

// file is one file to write. Its path is relative, with one folder at most.
type file struct {
	path string
	data []byte
	mode fs.FileMode
}

// outside returns the path of a file as the user sees it.
func (l *layout) outside(path string) string { return filepath.Join(l.dir, path) }

// configurationOf returns the path of a node's file. Each node of a cluster has a folder.
func (l *layout) configurationOf(n node) string { return filepath.Join(n.id, filepath.Base(l.Path)) }

// filesOf returns a configuration, followed by all that it names.
func (l *layout) filesOf(n node, d tomldoc.Document, secrets []file) []file {
	files := []file{{path: l.configurationOf(n), data: d.Bytes(), mode: 0o644}}
	for _, s := range secrets {
		s.path = filepath.Join(n.id, s.path)
		files = append(files, s)
	}
	if n.id != "" {
		files = append(files, l.certificate(n.id, n.id+".crt"), l.certificate(n.id, n.id+".key"), l.certificate(n.id, "ca.crt"))
	}
	return files
}

// files returns the files of all nodes.
func (l *layout) files(configuration func(node) tomldoc.Document, secrets []file) (files []file) {
	for _, n := range l.nodes {
		files = append(files, l.filesOf(n, configuration(n), secrets)...)
	}
	if len(l.nodes) > 1 {
		files = append(files, l.certificate(authorityDir, "ca.crt"), l.certificate(authorityDir, "ca.key"))
	}
	return files
}

// allFiles returns all that Write makes.
func (p *plan) allFiles() []file {
	secrets := p.to.secrets
	if p.content.framed {
		secrets = slices.Concat(secrets, p.registry.secrets)
	}
	return p.files(p.configuration, secrets)
}

// checkRoom refuses files and logs that are there already, before Kafka is asked.
func (l *layout) checkRoom(files []file) error {
	for _, f := range files {
		if _, err := os.Lstat(l.outside(f.path)); err == nil {
			return errExists(l.outside(f.path))
		}
	}
	for _, n := range l.nodes {
		if !n.remote && holdsFiles(n.dataDir) {
			return fmt.Errorf("data directory %s is not empty, and may contain another gateway's log: choose another directory with --data-dir", n.dataDir)
		}
	}
	return nil
}

// writeDraft writes the first node's files into a temporary folder, and returns the path of its configuration.
func (l *layout) writeDraft(files []file) (string, error) {
	dir, err := os.MkdirTemp(l.staging, "draft")
	if err != nil {
		return "", err
	}
	if err := createAll(dir, files); err != nil {
		return "", err
	}
	// The draft uses the variables that are defined in the directory to which it will be written.
	variables, err := filepath.Abs(filepath.Join(l.dir, config.EnvFile))
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, files[0].path)
	return path, os.Symlink(variables, filepath.Join(filepath.Dir(path), config.EnvFile))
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
func (p *plan) load(d tomldoc.Document, read func(string, config.Kinds) (*config.File, error)) (*config.File, error) {
	path, err := p.writeDraft(p.filesOf(p.nodes[0], d, slices.Concat(p.to.secrets, p.registry.secrets)))
	if err != nil {
		return nil, err
	}
	f, err := read(path, p.Kinds)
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
