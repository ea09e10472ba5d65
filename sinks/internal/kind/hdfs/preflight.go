package hdfs

import (
	"context"
	"errors"
	"net/http"
	"path"

	"forebay/internal/base/preflight"
	"forebay/sinks/store"
)

// CheckWrites asks the NameNode about the directory, or else about its nearest parent.
func (f *folder) CheckWrites(ctx context.Context, report preflight.Report) {
	dir := f.dir
	err := f.checkAccess(ctx, dir)
	for errors.Is(err, store.ErrNotFound) && dir != path.Dir(dir) {
		dir = path.Dir(dir)
		err = f.checkAccess(ctx, dir)
	}
	about := report.About("directory %s", f.dir)
	switch {
	case isDenied(err):
		about.Fail(err)
	case err != nil:
		about.Uncheckedf("could not determine whether the user has write permission: %v", err)
	case dir != f.dir:
		about.OKf("does not exist yet; the user has permission to create it in %s", dir)
	default:
		about.OKf("the user has write permission")
	}
	if err == nil {
		report.About("DataNodes").Uncheckedf("connectivity cannot be checked without writing a file")
	}
}

func (f *folder) checkAccess(ctx context.Context, dir string) error {
	answer, err := f.fs.client.ask(ctx, newOperation(http.MethodGet, "CHECKACCESS", dir).with("fsaction", "-wx"))
	if err == nil {
		discard(answer)
	}
	return err
}

func isDenied(err error) bool {
	remote, ok := errors.AsType[*remoteError](err)
	return ok && remote.Exception == "AccessControlException"
}
