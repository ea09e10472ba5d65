package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const summary = "Kafka ingestion gateway with a replicated write-ahead log"

const description = summary + `
Forebay appends each record to a Raft-replicated log before acknowledging it.
It cuts the log into batches and delivers each batch to files, databases, Kafka
or a data lake, exactly once if the destination supports that.`

const copyright = `Forebay is licensed under the Apache License 2.0: /usr/share/common-licenses/Apache-2.0.
/usr/share/doc/forebay/NOTICES contains the licenses of the libraries that it includes.
`

// rpmArch has rpm's names of the architectures.
var rpmArch = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

// object is a piece of JSON. Its keys are written in order.
type object = map[string]any

// systemPackages has nfpm make the .deb and the .rpm.
func (r *release) systemPackages(ctx context.Context, arch string, files []file) (packages []file, err error) {
	dir := filepath.Join(r.work, arch)
	files = below("usr", append([]file{plain("share/doc/forebay/copyright", []byte(copyright))}, files...))
	recipe, err := json.Marshal(r.recipe(arch, dir, files)) // JSON is YAML
	if err != nil {
		return nil, err
	}
	if err := writeTree(dir, append(files, plain("nfpm.yaml", recipe))); err != nil {
		return nil, err
	}
	for _, name := range []string{
		fmt.Sprintf("forebay_%s_%s.deb", r.version, arch),
		fmt.Sprintf("forebay-%s-1.%s.rpm", r.version, rpmArch[arch]),
	} {
		target := filepath.Join(dir, name)
		environment := []string{fmt.Sprint("SOURCE_DATE_EPOCH=", r.date.Unix()), "TZ=UTC"}
		if _, err := output(ctx, environment, r.nfpm, "package", "-f", filepath.Join(dir, "nfpm.yaml"), "-t", target); err != nil {
			return nil, err
		}
		data, err := os.ReadFile(target)
		if err != nil {
			return nil, err
		}
		packages = append(packages, plain(name, data))
	}
	return packages, nil
}

// recipe is nfpm's configuration, for files that lie in dir.
func (r *release) recipe(arch, dir string, files []file) object {
	var contents []object
	for _, f := range withDirectories(files) {
		entry := object{"src": filepath.Join(dir, f.name), "dst": "/" + f.name, "file_info": object{"mode": f.mode, "mtime": r.date}}
		switch {
		case strings.HasSuffix(f.name, "/") && !strings.Contains(f.name, "/forebay/"):
			continue // a directory of the system
		case strings.HasSuffix(f.name, "/"):
			entry["type"] = "dir"
			delete(entry, "src")
		case strings.HasSuffix(f.name, "/copyright"):
			entry["packager"] = "deb"
		case strings.HasSuffix(f.name, "/_forebay"):
			// Debian's zsh looks in another directory.
			contents = append(contents, object{
				"src": entry["src"], "dst": "/usr/share/zsh/vendor-completions/_forebay", "file_info": entry["file_info"], "packager": "deb",
			})
			entry["packager"] = "rpm"
		}
		contents = append(contents, entry)
	}
	return object{
		"name": "forebay", "version": r.version, "platform": "linux", "arch": arch, "mtime": r.date,
		"section": "net", "priority": "optional", "license": "Apache-2.0", "maintainer": r.maintainer, "description": description,
		"disable_globbing": true, "contents": contents,
		"scripts": object{
			"postinstall": "ops/scripts/setup.sh", "preremove": "ops/scripts/before-removal.sh", "postremove": "ops/scripts/after-removal.sh",
		},
		"overrides": object{
			"deb": object{"depends": []string{"passwd"}, "recommends": []string{"ca-certificates"}},
			"rpm": object{"depends": []string{"/usr/sbin/useradd"}, "recommends": []string{"ca-certificates"}},
		},
		"rpm": object{"buildhost": "localhost", "summary": summary},
	}
}
