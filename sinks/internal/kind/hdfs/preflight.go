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
		about.Uncheckedf("the server does not tell whether the user may write there: %v", err)
	case dir != f.dir:
		about.OKf("does not exist yet, and the user may make it in %s", dir)
	default:
		about.OKf("the user may write there")
	}
	if err == nil {
		report.About("DataNodes").Uncheckedf("only a write reaches them")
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
