package s3store

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7"

	"forebay/sinks/store"
)

var _ store.Versioned = (*Bucket)(nil)

// versioning is what the answers of a bucket have shown.
type versioning struct {
	// on is true once a write has made a version.
	on atomic.Bool
	// refused is true once the bucket has refused to delete a version.
	refused atomic.Bool
}

// KeepsVersions implements [store.Versioned].
func (b *Bucket) KeepsVersions() bool { return b.versioning.on.Load() }

// isOwn tells the sink's own objects from files with records.
func isOwn(name string) bool { return strings.HasPrefix(name, store.OwnFolder) }

// Delete implements [store.Objects]. The sink's own objects leave no version and no delete marker,
// if the bucket allows that.
func (b *Bucket) Delete(ctx context.Context, name string) error {
	var refusal error
	if isOwn(name) && b.KeepsVersions() && !b.versioning.refused.Load() {
		if refusal = b.deleteVersions(ctx, name); !isRefusal(refusal) {
			return unlessMissing(b.explain(refusal))
		}
	}
	err := unlessMissing(b.explain(b.client.RemoveObject(ctx, b.name, b.folder+name, minio.RemoveObjectOptions{})))
	if err == nil && refusal != nil && !b.versioning.refused.Swap(true) {
		b.logger.WarnContext(ctx, "old versions of the sink's internal objects are accumulating in a versioned bucket; "+
			"grant s3:DeleteObjectVersion on this folder, or add a lifecycle rule that expires old versions and delete markers",
			"folder", b.folder+store.OwnFolder, "error", refusal)
	}
	return err
}

// maxVersions bounds the versions of one object that a delete removes.
const maxVersions = 8

var errVersionsStay = errors.New("an object still exists after its versions were deleted")

// deleteVersions deletes the current version until the store answers that there is none. A restore
// may have put one version on top of another.
func (b *Bucket) deleteVersions(ctx context.Context, name string) error {
	for range maxVersions {
		info, err := b.client.StatObject(ctx, b.name, b.folder+name, minio.StatObjectOptions{})
		if err == nil {
			err = b.client.RemoveObject(ctx, b.name, b.folder+name, minio.RemoveObjectOptions{VersionID: info.VersionID})
		}
		if err != nil {
			return err
		}
	}
	return errVersionsStay
}

// isRefusal recognises a missing permission, Object Lock, and a store that lacks the call.
func isRefusal(err error) bool {
	switch minio.ToErrorResponse(err).StatusCode {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return true
	}
	return errors.Is(err, errVersionsStay)
}
