package azure

import (
	"cmp"
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"forebay/internal/readback"
	"forebay/sinks/internal/cloud"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

// container is a folder of a container, as a [store.Store].
type container struct {
	client          *cloud.Client
	address, folder string
	// tier is the access tier of uploads. "" is the account's.
	tier string
}

var (
	_ readback.Folder      = (*container)(nil)
	_ storekind.DotDropper = (*container)(nil)
)

// DropsTrailingDots implements [storekind.DotDropper].
func (c *container) DropsTrailingDots() {}

// Warnings implements sinks.Warner. A prefix is not escaped, because that would move the sink.
func (c *container) Warnings() []string {
	if !strings.Contains(c.folder, "./") {
		return nil
	}
	return []string{fmt.Sprintf("a folder name in the prefix %q ends with a dot, which Azure removes, so the sink may be unable to find its blobs; remove the dot", c.folder)}
}

func (c *container) request(method, name string) cloud.Request {
	path := strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(c.folder + name))
	return cloud.Request{Method: method, URL: c.address + "/" + path}
}

// put sends content with its checksum, which the store checks.
func (c *container) put(ctx context.Context, name string, content []byte, with cloud.Request) error {
	r, sum := c.request(http.MethodPut, name), md5.Sum(content)
	r.Query, r.Header, r.Body = with.Query, with.Header, [][]byte{content}
	if r.Header == nil {
		r.Header = map[string]string{}
	}
	r.Header["Content-MD5"] = base64.StdEncoding.EncodeToString(sum[:])
	_, err := c.client.Do(ctx, r)
	return err
}

func (c *container) PutIfAbsent(ctx context.Context, name string, content []byte) error {
	return c.put(ctx, name, content, cloud.Request{
		Header: map[string]string{"If-None-Match": "*", "X-Ms-Blob-Type": "BlockBlob"},
	})
}

func (c *container) Get(ctx context.Context, name string) ([]byte, error) {
	return c.client.Do(ctx, c.request(http.MethodGet, name))
}

// listing is one page. It may be empty although others follow.
type listing struct {
	XMLName xml.Name `xml:"EnumerationResults"`
	Blobs   []struct {
		Name struct {
			Text string `xml:",chardata"`
			// Encoded is true if the name has a character that XML lacks.
			Encoded bool `xml:",attr"`
		}
		Type string `xml:"Properties>ResourceType"`
	} `xml:"Blobs>Blob"`
	NextMarker string
}

// page leaves out the directories of a hierarchical namespace.
func (c *container) page(ctx context.Context, query url.Values) (names []string, next string, err error) {
	content, err := c.client.Do(ctx, cloud.Request{Method: http.MethodGet, URL: c.address, Query: query})
	if err != nil {
		return nil, "", err
	}
	var page listing
	if err := xml.Unmarshal(content, &page); err != nil {
		return nil, "", fmt.Errorf("the response is not from Blob Storage: check the endpoint setting (%w)", err)
	}
	for _, blob := range page.Blobs {
		name := blob.Name.Text
		if blob.Name.Encoded {
			if name, err = url.PathUnescape(name); err != nil {
				return nil, "", fmt.Errorf("decoding a blob name in the listing: %w", err)
			}
		}
		if blob.Type != "directory" {
			names = append(names, strings.TrimPrefix(name, c.folder))
		}
	}
	return names, page.NextMarker, nil
}

func (c *container) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		query := url.Values{"restype": {"container"}, "comp": {"list"}}
		if c.folder+prefix != "" {
			query.Set("prefix", c.folder+prefix)
		}
		for {
			names, next, err := c.page(ctx, query)
			if err != nil {
				yield("", err)
				return
			}
			for _, name := range names {
				if !yield(name, nil) {
					return
				}
			}
			if next == "" {
				return
			}
			query.Set("marker", next)
		}
	}
}

// Delete also discards all uncommitted blocks under the name, even if there is no blob yet.
func (c *container) Delete(ctx context.Context, name string) error {
	_, err := c.client.Do(ctx, c.request(http.MethodDelete, name))
	return cloud.UnlessMissing(err)
}

// Begin makes no request. An upload is only its blocks.
func (c *container) Begin(context.Context, string) (string, error) {
	var id [16]byte
	_, err := rand.Read(id[:])
	return fmt.Sprintf("%x", id), err
}

// blockID keeps the blocks of two attempts apart (hard case 125). Its length must never change,
// because Azure wants one length for all blocks under a name.
func blockID(upload string, number int) string {
	return base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%s-%06d", upload, number))
}

func (c *container) PutPart(ctx context.Context, name, id string, number int, content []byte) (string, error) {
	query := url.Values{"comp": {"block"}, "blockid": {blockID(id, number)}}
	return strconv.Itoa(number), c.put(ctx, name, content, cloud.Request{Query: query})
}

var errEmpty = errors.New("an empty blob has the same name as one of the batch's files; delete the empty blob")

// Complete takes only uncommitted blocks, so it succeeds once.
func (c *container) Complete(ctx context.Context, u store.Upload) error {
	list := []byte(xml.Header + "<BlockList>")
	for i := range u.Tags {
		list = fmt.Appendf(list, "<Uncommitted>%s</Uncommitted>", blockID(u.ID, i+1))
	}
	result := c.put(ctx, u.Name, append(list, "</BlockList>"...), cloud.Request{
		Query:  url.Values{"comp": {"blocklist"}},
		Header: map[string]string{"If-None-Match": "*", "Content-Type": "application/xml", "X-Ms-Access-Tier": c.tier},
	})
	if !errors.Is(result, store.ErrExists) {
		return result
	}
	// Uncommitted blocks hang on an empty blob. That must never pass for the delivered file.
	body, size, err := c.client.Open(ctx, c.request(http.MethodHead, u.Name))
	if err != nil {
		return err
	}
	if size == 0 {
		result = &store.NamelessError{Err: errEmpty}
	}
	return cmp.Or(body.Close(), result)
}

// Abort does nothing, because Azure would discard the winner's blocks too. Package store deletes
// the name of a replaced upload, and no manifest lists any other aborted upload.
func (c *container) Abort(context.Context, store.Upload) error { return nil }

// Unfinished gives nothing. Azure discards a loser's blocks at the commit, or else after a week.
func (c *container) Unfinished(context.Context) iter.Seq2[store.Upload, error] {
	return func(func(store.Upload, error) bool) {}
}

func (c *container) Walk(ctx context.Context, each func(name string) error) error {
	return storekind.Walk(ctx, c, each)
}

func (c *container) OpenFile(ctx context.Context, name string) (readback.Content, int64, error) {
	return c.client.OpenFile(ctx, c.request(http.MethodGet, name))
}

func (c *container) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	return c.client.OpenRange(ctx, c.request(http.MethodGet, name), offset, length)
}

func (c *container) Close() { c.client.Close() }
