package hdfs

import (
	"context"
	"errors"
	"path"

	"forebay/internal/notice"
	"forebay/sinks/store"
)

// sparkList is where Structured Streaming lists the files that it has written.
const sparkList = "_spark_metadata"

var _ store.Inspector = (*folder)(nil)

// Inspect implements [store.Inspector].
func (f *folder) Inspect(ctx context.Context) error {
	if f.dir != f.home { // else the sink has just written there
		if err := f.checkWritable(ctx); err != nil {
			return err
		}
	}
	_, err := f.fs.size(ctx, path.Join(f.dir, sparkList))
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return err
	}
	f.listedBySpark.Store(err == nil)
	return nil
}

// checkWritable makes the directory. Of CHECKACCESS only a refusal counts, because a gateway may
// lack that operation.
func (f *folder) checkWritable(ctx context.Context) error {
	if err := f.fs.makeDirs(ctx, f.dir); err != nil {
		return err
	}
	if err := f.checkAccess(ctx, f.dir); isDenied(err) {
		return err
	}
	return nil
}

// Notices implements [store.Inspector].
func (f *folder) Notices() []string { return notice.Texts(f.CodedNotices()) }

// CodedNotices is what package store uses in place of Notices.
func (f *folder) CodedNotices() []notice.Notice {
	if !f.listedBySpark.Load() {
		return nil
	}
	return []notice.Notice{{
		Code: notice.UnreadableOutput,
		Message: f.dir + " contains " + sparkList + ", which Spark Structured Streaming created. Spark reads only the files that are listed there, " +
			"so it will ignore every file that this sink writes",
		Next: "Use a sink with a new dir",
	}}
}
