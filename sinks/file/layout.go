package file

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"syscall"
)

// The sink's own files are stored either beside the batches or nested in a folder. A directory keeps
// the layout with which it was claimed. The folder has the same name as the identity file, and one
// name cannot be both a file and a folder, so all nodes use the same layout and lock the same file.

// nestedIdentity is the identity file inside the folder.
const nestedIdentity = "identity"

// path returns the path of a name. In the nested layout, a name with a leading dot is stored in
// the folder, without the dot.
func (d *directory) path(name string) string {
	own, dotted := strings.CutPrefix(name, ".")
	switch {
	case !d.nested || !dotted:
		return filepath.Join(d.root, name)
	case name == identityName:
		own = nestedIdentity
	}
	return filepath.Join(d.ownDir(), own)
}

// relativePath returns the path of a name from the sink's directory, for messages.
func (d *directory) relativePath(name string) string {
	return strings.TrimPrefix(d.path(name), d.root+string(filepath.Separator))
}

// ownDir is the directory that holds the sink's own files.
func (d *directory) ownDir() string {
	if d.nested {
		return filepath.Join(d.root, identityName)
	}
	return d.root
}

// findIdentity reads the identity file of either layout. nested is valid even if the file is
// missing, because a crash may leave the folder empty.
func (d *directory) findIdentity(ctx context.Context) (content []byte, nested bool, err error) {
	var found struct { // a hung call may write here after we have returned
		content []byte
		nested  bool
		err     error
	}
	fsys, path := d.fs, filepath.Join(d.root, identityName)
	err = d.stubborn.Do(ctx, func() error {
		found.content, found.err = fsys.ReadFile(path)
		found.nested = errors.Is(found.err, syscall.EISDIR)
		if found.nested {
			found.content, found.err = fsys.ReadFile(filepath.Join(path, nestedIdentity))
		}
		return nil
	})
	if err != nil {
		return nil, false, err
	}
	return found.content, found.nested, found.err
}

// otherLayout reports whether err means that the directory now has the other layout.
func otherLayout(err error) bool {
	return errors.Is(err, syscall.EISDIR) || errors.Is(err, syscall.ENOTDIR)
}
