package main

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestEveryLinkedModuleHasItsLicence fails when a new library comes without one.
func TestEveryLinkedModuleHasItsLicence(t *testing.T) {
	t.Chdir("../..")
	text, err := (&release{goTool: "go"}).notices(t.Context(), platform{"linux", "amd64"})
	must(t, err)
	for _, want := range []string{
		"\ngithub.com/hashicorp/raft@v", "Mozilla Public License", "\n--- s2/LICENSE\n", "Go's runtime", "The Go Authors",
	} {
		if !bytes.Contains(text, []byte(want)) {
			t.Errorf("the notices lack %q", want)
		}
	}
	dir := t.TempDir()
	must(t, writeTree(dir, []file{plain("license.go", nil)}))
	if _, err := noticesOf("bare@v1\t" + dir + "\t" + dir + "\n"); err == nil || !strings.Contains(err.Error(), "bare@v1") {
		t.Errorf("a module without a licence: %v", err)
	}
}

func TestTheCopiedFilesAreThere(t *testing.T) {
	t.Chdir("../..")
	for _, patterns := range copied {
		_, err := read(patterns...)
		must(t, err)
	}
}

func TestTheImageIsWholeAndAlwaysTheSame(t *testing.T) {
	t.Chdir("../..")
	r := release{version: "1.2.3", date: time.Unix(1e9, 0).UTC()}
	files := []file{{name: "bin/forebay", mode: 0o755, data: []byte("program")}, plain("share/doc/forebay/LICENSE", nil)}
	image, err := r.image("arm64", files)
	must(t, err)
	slices.Reverse(files)
	if again, err := r.image("arm64", files); err != nil || !bytes.Equal(image, again) {
		t.Errorf("the second image differs: %v", err)
	}
	layout := map[string][]byte{}
	for archive := tar.NewReader(bytes.NewReader(image)); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		layout[header.Name], err = io.ReadAll(archive)
		must(t, err)
	}
	type descriptor struct {
		Digest string
		Size   int
	}
	blob := func(d descriptor) []byte {
		data := layout["blobs/"+strings.Replace(d.Digest, ":", "/", 1)]
		if len(data) != d.Size || fmt.Sprintf("sha256:%x", sha256.Sum256(data)) != d.Digest {
			t.Fatalf("no blob fits %v", d)
		}
		return data
	}
	var all struct {
		Manifests, Layers []descriptor
		Config            descriptor
	}
	must(t, json.Unmarshal(layout["index.json"], &all))
	must(t, json.Unmarshal(blob(all.Manifests[0]), &all))
	blob(all.Layers[0])
	for _, want := range []string{`"architecture":"arm64"`, `"User":"65532:65532"`, `"Test":["CMD","/usr/bin/forebay","health"`} {
		if config := string(blob(all.Config)); !strings.Contains(config, want) {
			t.Errorf("%s is not in %s", want, config)
		}
	}
}
