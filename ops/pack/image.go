package main

import (
	"crypto/sha256"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// imageUser is the id of the user and the group in the image. Other static images use it, too.
const imageUser = 65532

const imageConfig = "/etc/forebay/forebay.toml"

const rootsNotice = `# The root certificates of Mozilla's NSS, from the Go module golang.org/x/crypto/x509roots/fallback.
# They are licensed under the Mozilla Public License 2.0, whose text is in /usr/share/doc/forebay/NOTICES.
`

// image returns a container image as one tar file. That is an OCI image layout, and also has the
// manifest.json that `docker load` reads. umoci, which could write the layout, cannot set a health
// check.
func (r *release) image(arch string, installed []file) ([]byte, error) {
	files, err := imageFiles(installed)
	if err != nil {
		return nil, err
	}
	layer, err := tarred(files, r.date)
	if err != nil {
		return nil, err
	}
	var layout []file
	// blob adds a file to the layout, and returns its descriptor and its name.
	blob := func(kind string, data []byte) (object, string) {
		sum := fmt.Sprintf("%x", sha256.Sum256(data))
		layout = append(layout, plain("blobs/sha256/"+sum, data))
		return object{"mediaType": "application/vnd.oci.image." + kind, "digest": "sha256:" + sum, "size": len(data)}, "blobs/sha256/" + sum
	}
	packed, layerName := blob("layer.v1.tar+gzip", gzipped(layer))
	config, configName := blob("config.v1+json", encoded(object{
		"created": r.date, "os": "linux", "architecture": arch, "config": r.container(),
		"rootfs":  object{"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", sha256.Sum256(layer))}},
		"history": []object{{"created": r.date, "created_by": "make packages"}},
	}))
	manifest, _ := blob("manifest.v1+json", encoded(object{
		"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": config, "layers": []object{packed},
	}))
	tag := "forebay:" + r.version
	manifest["platform"] = object{"os": "linux", "architecture": arch}
	manifest["annotations"] = object{"org.opencontainers.image.ref.name": r.version, "io.containerd.image.name": "docker.io/library/" + tag}
	return tarred(append(layout,
		plain("oci-layout", encoded(object{"imageLayoutVersion": "1.0.0"})),
		plain("index.json", encoded(object{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": []object{manifest}})),
		plain("manifest.json", encoded([]object{{"Config": configName, "RepoTags": []string{tag}, "Layers": []string{layerName}}})),
	), r.date)
}

// container says how the image is run.
func (r *release) container() object {
	return object{
		"User": fmt.Sprintf("%d:%[1]d", imageUser), "WorkingDir": "/",
		"Entrypoint": []string{"/usr/bin/forebay"}, "Cmd": []string{"run", "--config", imageConfig},
		"Env":          []string{"PATH=/usr/bin", "ZONEINFO=/usr/share/zoneinfo.zip"},
		"ExposedPorts": object{"8420/tcp": object{}, "8421/tcp": object{}},
		"Volumes":      object{"/var/lib/forebay": object{}, "/var/lib/forebay-out": object{}},
		"StopSignal":   "SIGTERM",
		"Healthcheck": object{
			"Test":     []string{"CMD", "/usr/bin/forebay", "health", "--config", imageConfig},
			"Interval": 10 * time.Second, "Timeout": 5 * time.Second, "StartPeriod": 30 * time.Second, "Retries": 3,
		},
		"Labels": object{
			"org.opencontainers.image.title": "Forebay", "org.opencontainers.image.description": summary,
			"org.opencontainers.image.version": r.version, "org.opencontainers.image.licenses": "Apache-2.0",
		},
	}
}

// imageFiles returns the program, its licences, and what it needs of a system.
func imageFiles(installed []file) ([]file, error) {
	zones, err := read("sinks/partition/zoneinfo.zip") // for the time zones of mappings
	if err != nil {
		return nil, err
	}
	wanted := slices.DeleteFunc(slices.Clone(installed), func(f file) bool {
		return f.name != "bin/forebay" && !strings.HasSuffix(f.name, "/LICENSE") && !strings.HasSuffix(f.name, "/NOTICES")
	})
	return slices.Concat(below("usr", wanted), below("usr/share", zones), []file{
		plain("etc/passwd", fmt.Appendf(nil, "root:x:0:0::/:/sbin/nologin\nforebay:x:%d:%[1]d::/var/lib/forebay:/sbin/nologin\n", imageUser)),
		plain("etc/group", fmt.Appendf(nil, "root:x:0:\nforebay:x:%d:\n", imageUser)),
		plain("etc/ssl/certs/ca-certificates.crt", roots()),
		{name: "etc/forebay/", mode: 0o755},
		{name: "tmp/", mode: 0o1777},
		{name: "var/lib/forebay/", mode: 0o750, owner: imageUser},
		{name: "var/lib/forebay-out/", mode: 0o750, owner: imageUser},
	}), nil
}

// roots returns the public authorities, from a module that go.mod pins. Those of the building
// machine would differ from day to day.
func roots() []byte {
	text := []byte(rootsNotice)
	for root := range bundle.Roots() {
		if root.Constraint == nil { // PEM cannot say that an authority is trusted only in part
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}

func encoded(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // only strings, numbers and times are given
	}
	return text
}
