package opstest_test

import (
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/base/release"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

// unpackImage returns the root directory of the container image.
func (tr *trial) unpackImage(t *testing.T, arch string) (root string) {
	t.Helper()
	dir := tr.place(t)
	run(t, "tar", "-xf", tr.result("image.tar", arch), "-C", dir)
	run(t, "umoci", "unpack", "--image", dir+":"+release.Version, dir+"/bundle")
	return dir + "/bundle/rootfs"
}

// container is a chroot of the image's files, with the image's own user, variables and commands.
type container struct {
	User                 string
	Entrypoint, Cmd, Env []string
	Healthcheck          struct{ Test []string }

	root string
	// writable lists the directories that are volumes. Everything else is read-only.
	writable []string
}

func (tr *trial) newContainer(t *testing.T) container {
	t.Helper()
	var image struct{ Config container }
	archive := tr.result("image.tar", runtime.GOARCH)
	contains(t, run(t, "skopeo", "inspect", "oci-archive:"+archive), runtime.GOARCH)
	must(t, json.Unmarshal([]byte(run(t, "skopeo", "inspect", "--config", "--raw", "docker-archive:"+archive+":forebay:"+release.Version)), &image))
	c := image.Config
	if c.User != "65532:65532" || len(c.Healthcheck.Test) < 2 || c.Healthcheck.Test[0] != "CMD" {
		t.Fatalf("%+v", c)
	}
	c.root, c.writable = tr.unpackImage(t, runtime.GOARCH), []string{"/tmp", "/var/lib/forebay", "/var/lib/forebay-out"}
	return c
}

// inside wraps a command. Every container has /proc and /dev/null. The mounts end with the process.
func (c container) inside(words ...string) []string {
	const mounts = `root=$1; mkdir -p "$root/proc" "$root/dev"; touch "$root/dev/null"
		mount --bind "$root" "$root"
		for dir in $2; do mount --bind "$root$dir" "$root$dir"; done
		mount -t proc proc "$root/proc"; mount --bind /dev/null "$root/dev/null"
		mount -o remount,bind,ro "$root"; shift 2; exec "$@"`
	return slices.Concat([]string{"unshare", "--mount", "sh", "-ec", mounts, "sh", c.root, strings.Join(c.writable, " "), "env", "-i"},
		c.Env, []string{"/usr/sbin/chroot", "--userspec", c.User, c.root}, words)
}

// forebay wraps a command line of the program.
func (c container) forebay(line string) []string {
	return c.inside(slices.Concat(c.Entrypoint, strings.Fields(line))...)
}

func (tr *trial) image(t *testing.T) {
	t.Run("Node", tr.imageRunsANode)
	t.Run("Quickstart", tr.imageFollowsTheQuickstart)
}

func (tr *trial) imageRunsANode(t *testing.T) {
	c, g := tr.newContainer(t), tr.newGateway(t)
	if roots := strings.Count(read(t, c.root+"/etc/ssl/certs/ca-certificates.crt"), "BEGIN CERTIFICATE"); roots < 50 {
		t.Errorf("the image trusts %d authorities", roots)
	}
	demo(t, c.inside(c.Entrypoint...)...)
	assigned := c // as OpenShift assigns a user, who is not in /etc/passwd
	assigned.User = "1000660000:0"
	demo(t, assigned.inside(c.Entrypoint...)...)

	write(t, c.root+installedConfig, g.configured(t, read(t, "forebay.toml")))
	healthy := func() error { return command(t, c.inside(c.Healthcheck.Test[1:]...)...).Run() }
	stop := start(t, command(t, c.inside(slices.Concat(c.Entrypoint, c.Cmd)...)...))
	await.Success(t, "the health check", healthy)
	g.produce(t, 500)
	g.awaitDelivered(t, c.root+deliveredFiles)
	contains(t, run(t, "stat", "-c", "%u:%g", c.root+deliveredFiles), c.User)
	stop()
	if err := healthy(); err == nil || err.Error() != "exit status 1" {
		t.Errorf("the health check of a stopped node: %v", err)
	}
}

// imageFollowsTheQuickstart has more records than an audit sorts in memory.
func (tr *trial) imageFollowsTheQuickstart(t *testing.T) {
	const orders, config = 300_000, "/var/lib/forebay/forebay.toml"
	c, g := tr.newContainer(t), tr.newGateway(t)
	var records []*kgo.Record
	for i := range orders {
		records = append(records, &kgo.Record{Topic: g.name, Value: fmt.Appendf(nil, `{"id":%d,"city":"Oslo"}`, i)})
	}
	must(t, g.client.ProduceSync(t.Context(), records...).FirstErr())
	typed := func(line string) string { return run(t, c.forebay(line+" -c "+config)...) }

	database := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/postgres"
	typed(fmt.Sprintf("init --brokers %s --topic %s --table orders --to %s", g.broker, g.name, database))
	write(t, c.root+config, replaced(t, read(t, c.root+config), "[node]", fmt.Sprintf("[node]\nhttp = %q", g.http)))
	typed("validate --connect")
	stop := start(t, command(t, c.forebay("run -c "+config)...))
	await.Success(t, "the node to be ready", func() error { return command(t, c.forebay("status --check -c "+config)...).Run() })
	contains(t, typed("audit --strict --wait 3m"), "sink orders: equal, 300000 records", "Verified")

	typed("sinks backfill orders --from oldest --apply")
	c.writable = c.writable[1:] // `docker run --read-only` has no writable /tmp
	contains(t, typed("audit --strict --from-kafka --wait 3m"), "sink orders: equal, 300000 records", "Verified")
	stop()
}
