package opstest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/pelletier/go-toml/v2"

	"forebay/internal/base/release"
	"forebay/internal/test/releaselist"
	"forebay/internal/test/testserver"
)

const (
	threePods     = "forebay-0 forebay-1 forebay-2"
	allClaims     = "data-forebay-0 data-forebay-1 data-forebay-2 forebay-out"
	editedFile    = "ops/" + manifests
	applyManifest = "kubectl apply --validate=strict -f " + editedFile
)

// installers install the gateway "forebay" by the manual, each in its way.
var installers = map[string]func(namespace){
	"Manifests": installManifests,
	"Chart":     installChart,
}

func installManifests(n namespace) {
	n.t.Helper()
	n.typed("secret generic forebay-tls")
	n.typed("kubectl apply")
	n.allReady("forebay")
}

func TestKubernetesRecipes(t *testing.T) {
	plane := newControlPlane(t)
	in := func(name string, test func(namespace)) {
		t.Run(name, func(t *testing.T) { test(newNamespace(t, plane)) })
	}
	in("TheLevelIsEnforced", func(n namespace) {
		n.refuses("kubectl run plain --image=forebay", `violates PodSecurity "restricted`)
	})
	for way, install := range installers {
		in("EvictionsWithThe"+way, func(n namespace) {
			install(n)
			evictionsKeepTheMajority(n)
		})
		in("TheRolloutDelayOfThe"+way, func(n namespace) {
			install(n)
			aRolloutOutlastsDNS(n)
		})
	}
	in("DeletingTheManifestsKeepsTheClaims", deletingTheManifestsKeepsTheClaims)
	in("ARestartChecksFirst", aRestartChecksFirst)
	in("TheManifestsVolumesGrow", theManifestsVolumesGrow)
	in("TheManifestsJob", func(n namespace) {
		installManifests(n)
		n.typed("--replicas=0")
		theJobHasTheDisk(n)
	})
	for _, old := range releaselist.All()[1:] { // the first had no manifests
		in("From"+strings.ReplaceAll(old.Version, ".", "-"), func(n namespace) { appliesOver(n, old) })
	}
	in("TwoReleases", twoReleasesSideBySide)
	in("AnUpgradeKeepsTheMajority", anUpgradeKeepsTheMajority)
	in("TheChartsVolumesGrow", theChartsVolumesGrow)
	in("TheChartsJob", theChartsJob)
	in("TheChartTakesOver", theChartTakesOverFromTheManifests)
	in("TheChartRunsWhatInitWrites", theChartRunsWhatInitWrites)
	in("TheChartsAdditions", theChartsAdditionsReachThePods)
	in("TheOldestHelm", func(n namespace) {
		n.env[0] = "PATH=" + testserver.KubernetesTools(n.t) + "/../old-helm/bin:" + strings.TrimPrefix(n.env[0], "PATH=")
		contains(n.t, n.run("helm version"), `"v3.17`)
		theChartsAdditionsReachThePods(n)
	})
	in("TheLastChartsValuesAreReused", theLastChartsValuesAreReused)
	in("PruningBySelector", func(n namespace) { pruningKeepsTheFiles(n, "--selector=app.kubernetes.io/name=forebay") })
	in("PruningByApplySet", func(n namespace) { pruningKeepsTheFiles(n, "--applyset=gateway --namespace="+n.name) })
}

func evictionsKeepTheMajority(n namespace) {
	n.setReady(false, "forebay-0")
	n.awaitReady("forebay", 2)
	n.refuses(n.eviction("forebay-1"), "disruption budget")

	n.setReady(false, "forebay-1", "forebay-2")
	n.awaitReady("forebay", 0)
	n.run(n.eviction("forebay-1"))
}

// aRolloutOutlastsDNS watches the controller, which must not stop a pod while another node may still have
// the old address of the pod before it.
func aRolloutOutlastsDNS(n namespace) {
	n.run("kubectl rollout restart statefulset forebay")
	n.awaitObserved("forebay")
	updated := "pods -l controller-revision-hash=" + n.get("statefulset forebay").at("status.updateRevision").String()
	n.awaitNames(updated, "forebay-2")
	ready := time.Now()
	n.setReadySince(true, ready, "forebay-2")
	n.awaitNames(updated, "forebay-1 forebay-2")
	if waited := time.Since(ready); waited < dnsSeconds*time.Second {
		n.t.Errorf("the next pod was stopped after only %s", waited)
	}
}

func deletingTheManifestsKeepsTheClaims(n namespace) {
	installManifests(n)
	claims := n.uids("pvc")
	n.run("kubectl delete -f ops/kubernetes")
	n.awaitNames("pods,statefulset,service,configmap,pdb", "")
	n.awaitNames("pvc", allClaims)
	n.typed("kubectl apply")
	n.allReady("forebay")
	same(n.t, map[string][2]any{"the claims": {n.uids("pvc"), claims}})
}

func aRestartChecksFirst(n namespace) {
	installManifests(n)
	n.setReady(false, "forebay-0")
	n.awaitReady("forebay", 2)
	finish := n.pending(fromManual(n.t, "sh", "rollout restart"), "Waiting for 1 pods")
	same(n.t, map[string][2]any{"changes of the StatefulSet": {n.get("statefulset forebay").at("metadata.generation"), 1}})
	n.setReady(true, "forebay-0")
	contains(n.t, finish(), "operator peers --wait\nstatefulset.apps/forebay restarted")
	n.roll("forebay")

	// The manual's reason: without the check, a second pod goes.
	n.setReady(false, "forebay-0")
	n.run("kubectl set image statefulset forebay forebay=forebay:next")
	n.awaitReady("forebay", 1)
}

func TestKubernetesWaitsWithTheFeatureGate(t *testing.T) {
	n := newNamespace(t, newControlPlane(t, "--feature-gates=MaxUnavailableStatefulSet=true"))
	installManifests(n)
	n.setReady(false, "forebay-0")
	n.awaitReady("forebay", 2)
	pods := n.uids("pods")
	n.run("kubectl rollout restart statefulset forebay")
	n.awaitObserved("forebay")
	same(t, map[string][2]any{"the pods": {n.uids("pods"), pods}})
	n.setReady(true, "forebay-0")
	n.roll("forebay")
}

// growClaims types the manual's recipe, and stands in for the storage driver. The pods must stay.
func growClaims(n namespace) {
	n.t.Helper()
	n.provision()
	pods := n.uids("pods")
	finish := n.pending(fromManual(n.t, "sh", "--cascade=orphan"), "data-forebay-2 patched")
	n.awaitNames("statefulset", "forebay")
	n.run(`kubectl patch pvc data-forebay-{0,1,2} --subresource=status -p '{"status":{"capacity":{"storage":"100Gi"}}}'`)
	finish()
	same(n.t, map[string][2]any{"the pods": {n.uids("pods"), pods}})
}

// hasGrown checks the size of new claims and the limit of the log.
func hasGrown(n namespace, maxBytes string) {
	n.t.Helper()
	n.await("kubectl get statefulset forebay -o jsonpath='{..requests.storage}'", "100Gi")
	contains(n.t, n.get("configmap forebay").at("data").String(), maxBytes)
}

func theManifestsVolumesGrow(n namespace) {
	installManifests(n)
	pods := n.uids("pods")
	n.edit(editedFile, "storage: 50Gi", "storage: 100Gi", `"40GiB"`, `"80GiB"`)
	n.refuses(applyManifest+" --dry-run=server", "updates to statefulset spec")
	growClaims(n)
	n.run(applyManifest)
	n.awaitReady("forebay", 3)
	hasGrown(n, `"80GiB"`)
	same(n.t, map[string][2]any{"the pods": {n.uids("pods"), pods}})
}

// theJobHasTheDisk checks the Job's pod, and types the way back to three nodes.
func theJobHasTheDisk(n namespace) {
	n.t.Helper()
	n.await("kubectl get pods -o jsonpath='{..claimName}'", "data-forebay-0 forebay-out")
	n.awaitNames("pods -l "+n.selector("forebay"), "")
	kept, emptied := n.uids("pvc data-forebay-0 forebay-out"), n.uids("pvc data-forebay-1")
	n.typed("--replicas=3")
	n.allReady("forebay")
	n.awaitNames("pods", threePods)
	same(n.t, map[string][2]any{
		"the claims that stay": {n.uids("pvc data-forebay-0 forebay-out"), kept},
		"a new disk":           {n.uids("pvc data-forebay-1") != emptied, true},
	})
}

func parseTOML(t *testing.T, text string) (tables map[string]any) {
	t.Helper()
	must(t, toml.Unmarshal([]byte(text), &tables))
	return tables
}

// appliesOver applies the manifests over those of a release, with only the Secrets of that release.
func appliesOver(n namespace, old releaselist.Release) {
	t := n.t
	before := run(t, "git", "show", old.Commit+":ops/"+manifests)
	n.typed("secret generic forebay-tls")
	if parseDeployment(t, before).pod.at("spec.volumes").named("posts").value != nil {
		n.typed("secret generic " + postsSecret)
		had, has := parseTOML(t, parseDeployment(t, before).withPosts().config), parseTOML(t, readDeployment(t).withPosts().config)
		if diff := cmp.Diff(had["receivers"], has["receivers"]); diff != "" {
			t.Errorf("the uncommented receiver differs from that of %s:\n%s", old.Version, diff)
		}
	}
	if !strings.Contains(before, "kind: PersistentVolumeClaim") { // from 0.5 on, the shared claim has its own file
		before = run(t, "git", "show", old.Commit+":ops/kubernetes/claims/forebay-out.yaml") + "\n---\n" + before
	}
	write(t, n.dir+"/before.yaml", before)
	n.run("kubectl apply -f before.yaml")
	n.allReady("forebay")
	claims := n.uids("pvc")

	n.typed("kubectl apply")
	n.roll("forebay")
	same(t, map[string][2]any{
		"the claims": {n.uids("pvc"), claims},
		"the image":  {n.get("pod forebay-0").at("spec.containers").named("forebay").at("image"), "forebay:" + release.Version},
	})
	n.validate("forebay-0")
}

// pruningKeepsTheFiles upgrades from release 0.4, whose manifest contained the claim.
func pruningKeepsTheFiles(n namespace, method string) {
	releases := releaselist.All()
	old := releases[slices.IndexFunc(releases, func(r releaselist.Release) bool { return strings.HasPrefix(r.Version, "0.4") })]
	write(n.t, n.dir+"/before.yaml", run(n.t, "git", "show", old.Commit+":ops/"+manifests))
	// Pruning lists deprecated kinds, so its warnings are no errors here.
	prune := "KUBECTL_APPLYSET=true command kubectl apply --prune " + method + " -f "
	n.run(prune + "before.yaml")
	n.allReady("forebay")
	claims := n.uids("pvc")
	contains(n.t, n.run(prune+editedFile+" --dry-run=server"), "persistentvolumeclaim/forebay-out pruned")

	n.typed("keep.patch")
	n.run(prune + editedFile)
	n.roll("forebay")
	same(n.t, map[string][2]any{
		"the claims":   {n.uids("pvc"), claims},
		"its deletion": {n.get("pvc forebay-out").at("metadata.deletionTimestamp"), nil},
	})
}

// TestKubernetesSpreadsThePodsOverZones has three large machines in one zone, which the scheduler
// would prefer. A third gateway may only use machines without a zone.
func TestKubernetesSpreadsThePodsOverZones(t *testing.T) {
	plane := newControlPlane(t)
	n := newNamespace(t, plane)
	for i := range 3 {
		n.addMachine(fmt.Sprint("a-", i), 64, "topology.kubernetes.io/zone=a")
		n.addMachine(fmt.Sprint("none-", i), 4, "pool=plain")
	}
	n.addMachine("b-0", 4, "topology.kubernetes.io/zone=b")
	n.addMachine("c-0", 4, "topology.kubernetes.io/zone=c")
	n.run("kubectl taint nodes -l pool=plain pool:NoSchedule")
	installManifests(n)
	n.writeChartInput()
	n.run(upgradeRelease("orders"))
	n.run(upgradeRelease("plain") + " --set nodeSelector.pool=plain,tolerations[0].key=pool")
	n.allReady("orders")
	n.allReady("plain")
	n.provision()
	plane.StartScheduler()
	for gateway, zones := range map[string]string{"forebay": "a b c", "orders": "a b c", "plain": "none none none"} {
		n.await("kubectl get pods -l "+n.selector(gateway)+` -o jsonpath='{range .items[*]}{.spec.nodeName}{"\n"}{end}' | cut -d- -f1 | sort`, zones)
	}
}
