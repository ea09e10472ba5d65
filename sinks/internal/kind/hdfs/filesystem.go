package hdfs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"log/slog"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"

	"forebay/internal/base/httpclient"
	"forebay/sinks"
	"forebay/sinks/store"
)

// fileSystem has the operations of WebHDFS, on absolute paths.
type fileSystem struct {
	client      *client
	replication int
	umask       uint64
	// warnOfHTTPFS logs once.
	warnOfHTTPFS func()
}

func newFileSystem(a *Access, env sinks.Env) (*fileSystem, error) {
	umask, err := a.umask()
	if err != nil {
		return nil, &sinks.SettingError{Key: "umask", Err: err}
	}
	c, err := newClient(a, env)
	if err != nil {
		return nil, err
	}
	logger := cmp.Or(env.Logger, slog.New(slog.DiscardHandler))
	return &fileSystem{client: c, replication: a.Replication, umask: umask, warnOfHTTPFS: sync.OnceFunc(func() {
		logger.Warn("HttpFS cannot sync files to disk, so a power failure could lose delivered files; make sure that the DataNodes have dfs.datanode.synconclose = true")
	})}, nil
}

// status describes a file or a directory.
type status struct {
	Name   string `json:"pathSuffix"`
	Type   string `json:"type"`
	Length int64  `json:"length"`
	// Modified is in milliseconds since 1970.
	Modified int64 `json:"modificationTime"`
}

// result is the answer to a short operation. One field is set.
type result struct {
	Boolean    *bool
	FileStatus *status
}

func (fs *fileSystem) call(ctx context.Context, o operation) (r result, err error) {
	answer, err := fs.client.ask(ctx, o)
	if err != nil {
		return r, err
	}
	defer discard(answer)
	body, err := httpclient.ReadBody(answer, maxAnswer)
	if errors.Is(err, httpclient.ErrTooLarge) || (err == nil && json.Unmarshal(body, &r) != nil) {
		err = errNoWebHDFS
	}
	return r, err
}

// change runs an operation that answers whether it has done anything.
func (fs *fileSystem) change(ctx context.Context, o operation) (bool, error) {
	r, err := fs.call(ctx, o)
	if err != nil || r.Boolean == nil {
		return false, cmp.Or(err, errNoWebHDFS)
	}
	return *r.Boolean, nil
}

func (fs *fileSystem) size(ctx context.Context, file string) (int64, error) {
	r, err := fs.call(ctx, newOperation(http.MethodGet, "GETFILESTATUS", file))
	if err != nil || r.FileStatus == nil {
		return 0, cmp.Or(err, errNoWebHDFS)
	}
	return r.FileStatus.Length, nil
}

// remove deletes a file, even while a dead writer holds its lease. It may be missing.
func (fs *fileSystem) remove(ctx context.Context, file string) error {
	_, err := fs.change(ctx, newOperation(http.MethodDelete, "DELETE", file))
	return err
}

func (fs *fileSystem) mode(full uint64) string { return strconv.FormatUint(full&^fs.umask, 8) }

func (fs *fileSystem) makeDirs(ctx context.Context, dir string) error {
	_, err := fs.change(ctx, newOperation(http.MethodPut, "MKDIRS", dir).with("permission", fs.mode(0o777)))
	return err
}

// makeDirsBelow makes each level by itself, because HDFS gives the mode only to the last.
func (fs *fileSystem) makeDirsBelow(ctx context.Context, top, dir string) error {
	if len(dir) > len(top) {
		if err := fs.makeDirsBelow(ctx, top, path.Dir(dir)); err != nil {
			return err
		}
	}
	return fs.makeDirs(ctx, dir)
}

// rename moves a file to a name below top. It gives ErrExists if that is taken, and ErrNotFound if
// the file is gone. HDFS answers just "false" to both, and to a missing directory.
func (fs *fileSystem) rename(ctx context.Context, from, top, name string) error {
	to := path.Join(top, name)
	if err := fs.checkDestination(ctx, to); err != nil {
		return err
	}
	for range 3 { // a consumer may remove empty directories
		done, err := fs.change(ctx, newOperation(http.MethodPut, "RENAME", from).with("destination", to))
		if done || (err != nil && !errors.Is(err, store.ErrNotFound)) {
			return err
		}
		if _, err := fs.size(ctx, to); !errors.Is(err, store.ErrNotFound) {
			return cmp.Or(err, store.ErrExists)
		}
		if _, err := fs.size(ctx, from); err != nil {
			return err
		}
		if err := fs.makeDirsBelow(ctx, top, path.Dir(to)); err != nil {
			return err
		}
	}
	return fmt.Errorf("HDFS rejected the rename of %s; see the NameNode's log for the reason", from)
}

// checkDestination fails unless the server will use the new name of a file unchanged. The HttpFS of
// Hadoop 3.5.0 escapes its parameters for HTML, which shows when it quotes an invalid one.
func (fs *fileSystem) checkDestination(ctx context.Context, to string) error {
	if !strings.ContainsAny(to, `&<>"'`) {
		return nil
	}
	const probe = "forebay&probe"
	_, err := fs.call(ctx, newOperation(http.MethodGet, "OPEN", "/").with("offset", probe))
	switch rejection, isRejected := errors.AsType[*remoteError](err); {
	case !isRejected:
		return cmp.Or(err, errNoWebHDFS)
	case strings.Contains(rejection.Message, probe):
		return nil
	case strings.Contains(rejection.Message, html.EscapeString(probe)):
		return errAltersPaths
	default: // not wrapped, because a FileNotFoundException would mean that the file to rename is lost
		return fmt.Errorf("checking whether the server alters special characters in a path: %s", rejection.Error())
	}
}

// create writes and closes a new file. Without sync_block, DataNodes would answer while the file
// is only in their memory.
func (fs *fileSystem) create(ctx context.Context, file string, content payload) error {
	o := newOperation(http.MethodPut, "CREATE", file).with("overwrite", "false").
		with("createflag", "create,sync_block").with("permission", fs.mode(0o666))
	if fs.replication > 0 {
		o = o.with("replication", strconv.Itoa(fs.replication))
	}
	answer, err := fs.client.transfer(ctx, o, &content)
	if err != nil {
		return err
	}
	defer discard(answer)
	if answer.StatusCode != http.StatusCreated {
		return fmt.Errorf("unexpected HTTP status %d when creating a file: %w", answer.StatusCode, errNoWebHDFS)
	}
	if answer.Request.URL.Query().Has("data") {
		fs.warnOfHTTPFS()
	}
	return nil
}

// open reads a range of a file. A length of 0 means all the rest.
func (fs *fileSystem) open(ctx context.Context, file string, offset, length int64) (io.ReadCloser, error) {
	o := newOperation(http.MethodGet, "OPEN", file).with("offset", strconv.FormatInt(offset, 10))
	if length > 0 {
		o = o.with("length", strconv.FormatInt(length, 10))
	}
	answer, err := fs.client.transfer(ctx, o, nil)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		discard(answer)
		return nil, fmt.Errorf("unexpected HTTP status %d when reading a file: %w", answer.StatusCode, errNoWebHDFS)
	}
	return answer.Body, nil
}

// readDir returns the entries whose names have a prefix. A missing directory has none. HDFS bounds
// their number, to about a million by default.
func (fs *fileSystem) readDir(ctx context.Context, dir, prefix string) (entries []status, err error) {
	answer, err := fs.client.ask(ctx, newOperation(http.MethodGet, "LISTSTATUS", dir))
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer discard(answer)
	listing := json.NewDecoder(answer.Body)
	for _, want := range []json.Token{json.Delim('{'), "FileStatuses", json.Delim('{'), "FileStatus", json.Delim('[')} {
		if got, _ := listing.Token(); got != want {
			return nil, fmt.Errorf("%s did not return a directory listing: %w", answer.Request.URL.Host, cmp.Or(context.Cause(ctx), errNoWebHDFS))
		}
	}
	for err == nil && listing.More() {
		var entry status
		// The listing of a file has one entry without a name.
		err = listing.Decode(&entry)
		if entry.Name != "" && strings.HasPrefix(entry.Name, prefix) {
			entries = append(entries, entry)
		}
	}
	if err == nil {
		_, err = listing.Token() // the closing bracket
	}
	if err != nil {
		return nil, fmt.Errorf("the directory listing from %s was interrupted: %w", answer.Request.URL.Host, err)
	}
	return entries, nil
}

// maxPage bounds the bytes of one page of a listing, which has 1,000 entries by default.
const maxPage = 64 << 20

// readDirAfter returns one page of the entries that sort after a name. A missing directory has none.
func (fs *fileSystem) readDirAfter(ctx context.Context, dir, after string) (entries []status, isLast bool, err error) {
	answer, err := fs.client.ask(ctx, newOperation(http.MethodGet, "LISTSTATUS_BATCH", dir).with("startAfter", after))
	if errors.Is(err, store.ErrNotFound) {
		return nil, true, nil
	} else if err != nil {
		return nil, false, err
	}
	defer discard(answer)
	body, err := httpclient.ReadBody(answer, maxPage)
	if err != nil {
		return nil, false, err
	}
	var page struct {
		DirectoryListing *struct {
			PartialListing   struct{ FileStatuses struct{ FileStatus []status } }
			RemainingEntries int
		}
	}
	if json.Unmarshal(body, &page) != nil || page.DirectoryListing == nil {
		return nil, false, errNoWebHDFS
	}
	entries = page.DirectoryListing.PartialListing.FileStatuses.FileStatus
	return entries, page.DirectoryListing.RemainingEntries == 0 || len(entries) == 0, nil
}
