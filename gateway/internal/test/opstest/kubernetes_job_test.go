package opstest_test

import (
	"os"
	"slices"
	"testing"

	"forebay/internal/test/await"
)

// TestKubernetesJobRecoversAndAdopts runs the Job's command between two lives of three processes.
// They lack the Secret for posts.
func TestKubernetesJobRecoversAndAdopts(t *testing.T) {
	needKubernetes(t)
	secrets, shared, d := secrets(t), t.TempDir(), readDeployment(t)
	delete(secrets, postsSecret)
	broker, clicks := newClicks(t)
	pods := newPods(t, d, broker, shared, secrets)
	job := pods[0]
	job.deployment = d.running(parseObject(t, read(t, offlineJob)))

	live := func() {
		t.Helper()
		var stops []func()
		for _, p := range slices.Backward(pods) { // the empty ones first, which must not form a cluster
			stops = append(stops, start(t, p.command(t, secrets, d.args()...)))
			await.Success(t, p.name+" to answer", func() error { return p.probe(t, "startupProbe") })
		}
		succeed(t, pods[0].command(t, secrets, "operator peers --wait"))
		clicks.produce(t, 300)
		clicks.awaitDelivered(t, shared+"/files")
		for _, stop := range stops {
			stop()
		}
	}
	lose := func(lost ...pod) {
		t.Helper()
		for _, p := range lost {
			must(t, os.RemoveAll(p.dir+"/var/lib/forebay/data"))
		}
	}
	live()

	lose(pods[1:]...)
	asked, err := job.command(t, secrets, job.args()...).CombinedOutput()
	if err == nil {
		t.Fatalf("the Job as it is shipped has recovered without consent:\n%s", asked)
	}
	contains(t, string(asked), "LAST ENTRY", "nothing was changed")
	succeed(t, job.command(t, secrets, append(job.args(), "--yes-recover=forebay")...))
	live()

	lose(pods...)
	adopt := job.args()
	adopt[slices.Index(adopt, "recover")] = "adopt"
	succeed(t, job.command(t, secrets, adopt...))
	live()
}
