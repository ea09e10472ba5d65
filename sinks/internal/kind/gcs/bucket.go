package gcs

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strings"

	"forebay/internal/readback"
	"forebay/sinks/internal/cloud"
	"forebay/sinks/internal/storekind"
)

const contentType = "application/octet-stream"

// bucket is a folder of a bucket, as a store.Store. A name is relative to the folder, and a key to
// the bucket.
type bucket struct {
	client *cloud.Client
	// objects and uploads are the API's two addresses for the bucket's objects.
	objects, uploads string
	// folder begins the key of each file, and parts that of each part.
	folder, parts        string
	storageClass, kmsKey string
}

var _ readback.Folder = (*bucket)(nil)

// object is the API's description of an object. Its Name is a key.
type object struct {
	Name         string   `json:"name,omitempty"`
	Generation   string   `json:"generation,omitempty"`
	ContentType  string   `json:"contentType,omitempty"`
	StorageClass string   `json:"storageClass,omitempty"`
	CRC32C       []byte   `json:"crc32c,omitempty"`
	Metadata     metadata `json:"metadata,omitzero"`
}

type metadata struct {
	// File is the key of the file that a part belongs to.
	File string `json:"forebay-file"`
}

// at returns an object's address. The API wants all reserved characters of the key escaped.
func (b *bucket) at(key string) string {
	return b.objects + "/" + strings.ReplaceAll(url.QueryEscape(key), "+", "%20")
}

func call[T any](ctx context.Context, b *bucket, r cloud.Request) (answer T, err error) {
	content, err := b.client.Do(ctx, r)
	if err != nil {
		return answer, err
	}
	if err := json.Unmarshal(content, &answer); err != nil {
		return answer, fmt.Errorf("the response is not from Cloud Storage: check the endpoint setting (%w)", err)
	}
	return answer, nil
}

// ifAbsent returns the query of every write.
func (b *bucket) ifAbsent() url.Values {
	query := url.Values{"ifGenerationMatch": {"0"}}
	if b.kmsKey != "" {
		query.Set("kmsKeyName", b.kmsKey)
	}
	return query
}

// insert makes an object in one request. The store checks its checksum.
func (b *bucket) insert(ctx context.Context, o object, content []byte) (object, error) {
	o.CRC32C = binary.BigEndian.AppendUint32(nil, crc32.Checksum(content, crc32.MakeTable(crc32.Castagnoli)))
	described, err := json.Marshal(o)
	if err != nil {
		return object{}, err
	}
	boundary, query := rand.Text(), b.ifAbsent()
	query.Set("uploadType", "multipart")
	head := fmt.Appendf(nil, "--%s\r\nContent-Type: application/json; charset=UTF-8\r\n\r\n%s\r\n--%s\r\nContent-Type: %s\r\n\r\n",
		boundary, described, boundary, contentType)
	return call[object](ctx, b, cloud.Request{
		Method: http.MethodPost, URL: b.uploads, Query: query,
		Header: map[string]string{"Content-Type": "multipart/related; boundary=" + boundary},
		Body:   [][]byte{head, content, []byte("\r\n--" + boundary + "--\r\n")},
	})
}

func (b *bucket) stat(ctx context.Context, key string) (object, error) {
	return call[object](ctx, b, cloud.Request{Method: http.MethodGet, URL: b.at(key)})
}

// remove leaves no old version behind if o has a generation.
func (b *bucket) remove(ctx context.Context, o object) error {
	r := cloud.Request{Method: http.MethodDelete, URL: b.at(o.Name)}
	if o.Generation != "" {
		r.Query = url.Values{"generation": {o.Generation}}
	}
	_, err := b.client.Do(ctx, r)
	return cloud.UnlessMissing(err)
}

// list gives the objects whose keys begin with prefix, in the order of their keys.
func (b *bucket) list(ctx context.Context, prefix string) iter.Seq2[object, error] {
	type listing struct {
		Items         []object
		NextPageToken string
	}
	return func(yield func(object, error) bool) {
		query := url.Values{"prefix": {prefix}, "fields": {"nextPageToken,items(name,generation,metadata)"}}
		for {
			page, err := call[listing](ctx, b, cloud.Request{Method: http.MethodGet, URL: b.objects, Query: query})
			if err != nil {
				yield(object{}, err)
				return
			}
			for _, o := range page.Items {
				if !yield(o, nil) {
					return
				}
			}
			if page.NextPageToken == "" {
				return
			}
			query.Set("pageToken", page.NextPageToken)
		}
	}
}

func (b *bucket) download(name string) cloud.Request {
	return cloud.Request{Method: http.MethodGet, URL: b.at(b.folder + name), Query: url.Values{"alt": {"media"}}}
}

// PutIfAbsent keeps the sink's own objects in the standard class. They live for minutes, and the
// colder classes bill for a month or more.
func (b *bucket) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	o := object{Name: b.folder + name, StorageClass: b.storageClass}
	if strings.HasPrefix(name, ownFolder) {
		o.StorageClass = "STANDARD"
	}
	_, err := b.insert(ctx, o, content)
	return err
}

func (b *bucket) Get(ctx context.Context, name string) ([]byte, error) {
	return b.client.Do(ctx, b.download(name))
}

// List leaves out parts, and the empty objects that stand for folders.
func (b *bucket) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for o, err := range b.list(ctx, b.folder+prefix) {
			hidden := strings.HasPrefix(o.Name, b.parts) || strings.HasSuffix(o.Name, "/")
			if !hidden && !yield(strings.TrimPrefix(o.Name, b.folder), err) {
				return
			}
		}
	}
}

func (b *bucket) Delete(ctx context.Context, name string) error {
	return b.remove(ctx, object{Name: b.folder + name})
}

func (b *bucket) Walk(ctx context.Context, each func(name string) error) error {
	return storekind.Walk(ctx, b, each)
}

func (b *bucket) OpenFile(ctx context.Context, name string) (readback.Content, int64, error) {
	return b.client.OpenFile(ctx, b.download(name))
}

func (b *bucket) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	return b.client.OpenRange(ctx, b.download(name), offset, length)
}

func (b *bucket) Close() { b.client.Close() }
