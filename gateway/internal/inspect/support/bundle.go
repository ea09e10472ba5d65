package support

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
)

// Manifest is the file manifest.json of a bundle.
type Manifest struct {
	// Version is that of the bundle's layout. Program is the version that made the bundle.
	Version int       `json:"version"`
	Program string    `json:"program"`
	Made    time.Time `json:"made"`
	// Nodes names the running nodes that gave a report.
	Nodes []string `json:"nodes"`
	Files []string `json:"files"`
	// Missing says what could not be gathered, and why.
	Missing []string `json:"missing"`
}

// Bundle holds the reports of a gateway. It is not safe for concurrent use.
type Bundle struct {
	Manifest
	files map[string]string
	scrub func(string) string
}

// NewBundle begins a bundle. scrub takes the secrets out of a text.
func NewBundle(program string, scrub func(string) string) *Bundle {
	return &Bundle{
		Manifest: Manifest{Version: 1, Program: program, Made: time.Now().UTC().Truncate(time.Second), Nodes: []string{}, Files: []string{}, Missing: []string{}},
		files:    map[string]string{}, scrub: scrub,
	}
}

// Add puts the files of a report into a folder.
func (b *Bundle) Add(folder string, r api.SupportReport) {
	for _, name := range slices.Sorted(maps.Keys(r.Files)) {
		// The names come from the network, and tar would follow a "..".
		if !filepath.IsLocal(name) || !filepath.IsLocal(folder) {
			b.lacks(folder, fmt.Errorf("invalid file name %q", name))
			continue
		}
		full := path.Join(folder, name)
		b.files[full], b.Files = r.Files[name], append(b.Files, full)
	}
	for _, missing := range r.Missing {
		b.Missing = append(b.Missing, folder+"/"+missing)
	}
}

func (b *Bundle) lacks(what string, why error) {
	b.Missing = append(b.Missing, b.scrub(what+": "+why.Error()))
}

// Ask adds the report of each address. It then asks those nodes for the reports of the other
// members. The error tells why no node gave one.
func (b *Bundle) Ask(ctx context.Context, client *apiclient.Client) error {
	var (
		answering []*apiclient.Client
		members   []string
		failures  []error
	)
	for _, c := range client.Nodes() {
		r, err := c.Support(ctx, "")
		if refused := new(apiclient.AnswerError); errors.As(err, &refused) && refused.Status == http.StatusNotFound {
			err = fmt.Errorf("%w: a node that runs release 0.2 cannot create a report: run this command on that node's machine, with --config", err)
		}
		if err != nil {
			b.lacks(c.Address(), err)
			failures = append(failures, err)
			continue
		}
		b.addNode(r)
		answering, members = append(answering, c), append(members, r.Members...)
	}
	if len(answering) == 0 {
		return errors.Join(failures...)
	}
	slices.Sort(members)
	for _, member := range slices.Compact(members) {
		if !slices.Contains(b.Nodes, member) {
			b.askFor(ctx, member, answering)
		}
	}
	slices.Sort(b.Nodes)
	return nil
}

// askFor asks one node after the other for a member's report.
func (b *Bundle) askFor(ctx context.Context, member string, nodes []*apiclient.Client) {
	var err error
	for _, c := range nodes {
		var r api.SupportReport
		if r, err = c.Support(ctx, member); err == nil {
			b.addNode(r)
			return
		}
	}
	b.lacks(member, fmt.Errorf("%w; also run this command on that node's machine, with --config", err))
}

func (b *Bundle) addNode(r api.SupportReport) {
	if !slices.Contains(b.Nodes, r.Node) { // two addresses may lead to one node
		b.Nodes = append(b.Nodes, r.Node)
		b.Add("nodes/"+r.Node, r)
	}
}

// Write writes the bundle as a tar file with gzip. All files lie in one folder.
func (b *Bundle) Write(w io.Writer, folder string) error {
	manifest, err := json.MarshalIndent(b.Manifest, "", "  ")
	if err != nil {
		return err
	}
	b.files["manifest.json"] = string(manifest) + "\n"
	packed := gzip.NewWriter(w)
	archive := tar.NewWriter(packed)
	for _, name := range append([]string{"manifest.json"}, b.Files...) {
		header := &tar.Header{Name: folder + "/" + name, Mode: 0o600, Size: int64(len(b.files[name])), ModTime: b.Made}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := io.Copy(archive, strings.NewReader(b.files[name])); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), packed.Close())
}

// WriteFile is Write to a new file that only its owner may read.
func (b *Bundle) WriteFile(path, folder string) error {
	out, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("%w: specify a new file in a writable directory", err)
	}
	if err := errors.Join(b.Write(out, folder), out.Close()); err != nil {
		return errors.Join(fmt.Errorf("writing %s: %w", path, err), os.Remove(path))
	}
	return nil
}
