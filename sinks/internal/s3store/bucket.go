package s3store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net/http"
	"os"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

const (
	// tries bounds how often the client sends one request. The batcher retries whole attempts.
	tries = 3
	// maxSmall bounds an object that Get reads.
	maxSmall = 64 << 20
)

// Bucket is a folder of a bucket, as a [store.Store].
type Bucket struct {
	client       *minio.Core
	transport    *http.Transport
	credentials  *credentials.Credentials
	login        *source
	name, folder string
	// amazon is true for Amazon's own endpoints, and secure for HTTPS.
	amazon, secure bool
	encryption     encrypt.ServerSide
	storageClass   string
	versioning     *versioning
	logger         *slog.Logger
}

func newBucket(login *source, name, prefix string) (*Bucket, error) {
	s := login.settings
	endpoint, err := s.Address()
	if err != nil {
		return nil, err
	}
	login.env.Logger = cmp.Or(login.env.Logger, slog.New(slog.DiscardHandler))
	b := &Bucket{
		name: name, folder: storekind.Folder(prefix), storageClass: s.StorageClass,
		versioning: &versioning{}, logger: login.env.Logger,
		amazon: strings.Contains(endpoint.Hostname(), ".amazonaws."),
	}
	b.secure = endpoint.Scheme == "https"
	if b.transport, err = minio.DefaultTransport(b.secure); err != nil {
		return nil, err
	}
	if s.TLS != nil {
		if b.transport.TLSClientConfig, err = s.TLS.Load(); err != nil {
			return nil, &sinks.SettingError{Key: "tls", Err: err}
		}
	}
	switch s.Encryption {
	case "s3":
		b.encryption = encrypt.NewSSE()
	case "kms":
		if b.encryption, err = encrypt.NewSSEKMS(s.KMSKey, nil); err != nil {
			return nil, &sinks.SettingError{Key: "kmsKey", Err: err}
		}
	}
	login.transport = b.transport
	login.region = cmp.Or(s.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	b.login = login
	b.credentials = credentials.New(login)
	styles := map[string]minio.BucketLookupType{"path": minio.BucketLookupPath, "virtual": minio.BucketLookupDNS}
	// Do not pass the region from the environment. It is the gateway's region, and the bucket may
	// be in another. Without a configured region, the client looks up the bucket's.
	b.client, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds: b.credentials, Secure: b.secure, Transport: b.transport, Region: s.Region,
		BucketLookup: styles[s.AddressingStyle], MaxRetries: tries,
	})
	if err != nil {
		return nil, &sinks.SettingError{Key: "endpoint", Err: err}
	}
	// Amazon's dual-stack names would bypass the private endpoints of a network.
	b.client.SetS3EnableDualstack(strings.Contains(endpoint.Host, ".dualstack."))
	return b, nil
}

// At gives another folder of the bucket. The two share their connections and credentials.
func (b *Bucket) At(prefix string) *Bucket {
	other := *b
	other.folder = storekind.Folder(prefix)
	return &other
}

// ifAbsent returns the options of a conditional write. Content-MD5 guards the body. It is part of
// the signature, so the body needs no second hash.
func ifAbsent() minio.PutObjectOptions {
	options := minio.PutObjectOptions{DisableContentSha256: true}
	options.SetMatchETagExcept("*")
	return options
}

func checksum(content []byte) string {
	sum := md5.Sum(content)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// PutIfAbsent implements [store.Objects].
func (b *Bucket) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	options := ifAbsent()
	options.ServerSideEncryption = b.encryption
	if !isOwn(name) {
		options.StorageClass = b.storageClass
	}
	for try := 1; ; try++ {
		info, err := b.client.PutObject(ctx, b.name, b.folder+name, bytes.NewReader(content), int64(len(content)), checksum(content), "", options)
		if info.VersionID != "" && info.VersionID != "null" {
			b.versioning.on.Store(true)
		}
		if !isConflict(err) || try == tries {
			return b.explain(err)
		}
	}
}

// isConflict recognises a conditional write that has met another request for its name.
func isConflict(err error) bool {
	return minio.ToErrorResponse(err).Code == "ConditionalRequestConflict"
}

// Get implements [store.Objects].
func (b *Bucket) Get(ctx context.Context, name string) ([]byte, error) {
	body, _, _, err := b.client.GetObject(ctx, b.name, b.folder+name, minio.GetObjectOptions{})
	if err != nil {
		return nil, b.explain(err)
	}
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, maxSmall))
}

// List implements [store.Objects].
func (b *Bucket) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return b.ListAfter(ctx, prefix, "")
}

// ListAfter implements [store.Versioned].
func (b *Bucket) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		options := minio.ListObjectsOptions{Prefix: b.folder + prefix, Recursive: true, FetchOwner: new(bool)}
		if after != "" {
			options.StartAfter = b.folder + after
		}
		for object := range b.client.ListObjectsIter(ctx, b.name, options) {
			if !yield(strings.TrimPrefix(object.Key, b.folder), b.explain(object.Err)) || object.Err != nil {
				return
			}
		}
		if ctx.Err() != nil { // the client then ends a listing as if it were whole
			yield("", context.Cause(ctx))
		}
	}
}

func unlessMissing(err error) error {
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	return err
}

// Begin implements [store.Uploads].
func (b *Bucket) Begin(ctx context.Context, name string) (string, error) {
	options := minio.PutObjectOptions{ServerSideEncryption: b.encryption, StorageClass: b.storageClass}
	id, err := b.client.NewMultipartUpload(ctx, b.name, b.folder+name, options)
	return id, b.explain(err)
}

// PutPart implements [store.Uploads].
func (b *Bucket) PutPart(ctx context.Context, name, id string, number int, content []byte) (string, error) {
	options := minio.PutObjectPartOptions{DisableContentSha256: true}
	if b.secure {
		options.Md5Base64 = checksum(content) // buckets with Object Lock ask for it
	} else { // the signature covers the body, at a third of the cost of MD5 on most processors
		sum := sha256.Sum256(content)
		options.Sha256Hex = hex.EncodeToString(sum[:])
	}
	part, err := b.client.PutObjectPart(ctx, b.name, b.folder+name, id, number, bytes.NewReader(content), int64(len(content)), options)
	return part.ETag, b.explain(err)
}

// Complete implements [store.Uploads].
func (b *Bucket) Complete(ctx context.Context, u store.Upload) error {
	parts := make([]minio.CompletePart, len(u.Tags))
	for i, tag := range u.Tags {
		parts[i] = minio.CompletePart{PartNumber: i + 1, ETag: tag}
	}
	_, err := b.client.CompleteMultipartUpload(ctx, b.name, b.folder+u.Name, u.ID, parts, ifAbsent())
	if isConflict(err) { // Amazon asks for a new upload
		err = fmt.Errorf("%w: ConditionalRequestConflict", store.ErrNotFound)
	}
	return b.explain(err)
}

// Abort implements [store.Uploads].
func (b *Bucket) Abort(ctx context.Context, u store.Upload) error {
	return unlessMissing(b.explain(b.client.AbortMultipartUpload(ctx, b.name, b.folder+u.Name, u.ID)))
}

// Unfinished implements [store.Uploads]. MinIO treats a prefix as a whole key. So only Amazon gets
// a prefix. For other stores, Unfinished lists the whole bucket and filters the result.
func (b *Bucket) Unfinished(ctx context.Context) iter.Seq2[store.Upload, error] {
	return func(yield func(store.Upload, error) bool) {
		var prefix, afterKey, afterID string
		if b.amazon {
			prefix = b.folder
		}
		for {
			page, err := b.client.ListMultipartUploads(ctx, b.name, prefix, afterKey, afterID, "", 0)
			if err != nil {
				yield(store.Upload{}, b.explain(err))
				return
			}
			for _, u := range page.Uploads {
				name, ours := strings.CutPrefix(u.Key, b.folder)
				if ours && !yield(store.Upload{Name: name, ID: u.UploadID}, nil) {
					return
				}
			}
			if !page.IsTruncated || (page.NextKeyMarker == afterKey && page.NextUploadIDMarker == afterID) {
				return
			}
			afterKey, afterID = page.NextKeyMarker, page.NextUploadIDMarker
		}
	}
}

// Close implements [store.Store].
func (b *Bucket) Close() { b.transport.CloseIdleConnections() }

// explain prepares a client error for package store. It searches the error's text for a file name,
// because nothing else shows whether the client or the server has quoted one.
func (b *Bucket) explain(err error) error {
	if err = b.translate(err); err == nil || format.NamesFolder(err.Error()) {
		return err
	}
	return &store.NamelessError{Err: err}
}

// translate turns an answer into an error of package store, or adds advice. No error is permanent.
// Credentials are reread and policies change, so a retry can cure even a refusal.
func (b *Bucket) translate(err error) error {
	var answer minio.ErrorResponse
	if !errors.As(err, &answer) {
		return err
	}
	advice := "the object store returned an error"
	switch answer.Code {
	case "PreconditionFailed":
		return store.ErrExists
	case "NoSuchKey", "NoSuchVersion", "NoSuchUpload", "InvalidPart":
		return fmt.Errorf("%w: %s", store.ErrNotFound, answer.Code)
	case "NoSuchBucket":
		return store.ErrNoBucket
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken", "InvalidTokenId":
		b.login.temporary.Forget()
		b.credentials.Expire()
		advice = "the object store rejected the credentials: check that they are correct and have not expired"
	case "AccessDenied":
		advice = "access denied: grant the credentials permission to list, get, put and delete objects under the prefix, and to use the KMS key if there is one"
	case "AuthorizationHeaderMalformed", "PermanentRedirect", "InvalidRegion":
		advice = "the bucket is in a different region: set region to the bucket's region"
	case "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded", "QuotaExceeded", "InsufficientCapacity":
		advice = "the object store is full: the sink will retry the batch until space is available"
	case "NotImplemented":
		advice = "the object store does not support a feature that the sink requires, such as conditional writes or the configured encryption"
	}
	return fmt.Errorf("%s (%s: %w)", advice, answer.Code, err)
}
