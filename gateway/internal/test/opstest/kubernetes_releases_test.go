package opstest_test

import (
	"strings"
)

// The scenarios of TestKubernetesRecipes with releases of the chart.

// writeChartInput writes the two files of the manual.
func (n namespace) writeChartInput() {
	n.t.Helper()
	write(n.t, n.dir+"/forebay.toml", fromManual(n.t, "toml", "[receiver.kafka]"))
	write(n.t, n.dir+"/values.yaml", fromManual(n.t, "yaml", "image:"))
}

// upgradeRelease is the manual's command for a release of any name.
func upgradeRelease(name string) string {
	return "helm upgrade --install " + name + " ops/helm/forebay -f values.yaml --set-file config=forebay.toml"
}

func installChart(n namespace) {
	n.t.Helper()
	n.writeChartInput()
	n.typed("secret generic forebay-tls")
	out := n.typed("helm upgrade")
	if strings.Contains(strings.ToLower(out), "warn") {
		n.t.Errorf("the installation warns:\n%s", out)
	}
	n.allReady("forebay")
}

// twoReleasesSideBySide installs, upgrades and removes them beside a gateway of the manifests.
func twoReleasesSideBySide(n namespace) {
	t := n.t
	installManifests(n)
	n.writeChartInput()
	for _, name := range []string{"clicks", "orders"} {
		n.run(strings.NewReplacer("certs", name, "forebay-", name+"-").Replace(fromManual(t, "sh", "secret generic forebay-tls")))
		n.run(upgradeRelease(name))
		n.allReady(name)
		n.validate(name + "-2")
		contains(t, n.get("configmap "+name).at("data").String(), name+`-1 = "`+name+"-1."+name+`:8421"`, `gateway = "`+name+`"`)
	}
	for _, name := range []string{"forebay", "clicks", "orders"} {
		n.awaitNames("pods -l "+n.selector(name), strings.ReplaceAll(threePods, "forebay", name))
		n.run(n.eviction(name + "-1"))
		n.awaitReady(name, 2)
		n.refuses(n.eviction(name+"-0"), "disruption budget")
		n.allReady(name)
	}

	const others = "pods {forebay,clicks}-{0,1,2}"
	pods, claims := n.uids(others), n.uids("pvc")
	n.edit("forebay.toml", `["orders"]`, `["orders", "returns"]`)
	n.run(upgradeRelease("orders"))
	n.roll("orders")
	n.run(upgradeRelease("orders") + " --set image.tag=next")
	n.roll("orders")
	same(t, map[string][2]any{
		"the image":           {n.get("pod orders-0").at("spec.containers").named("forebay").at("image"), "registry.example.com/forebay:next"},
		"the pods of the two": {n.uids(others), pods},
	})

	n.run("helm uninstall orders")
	n.awaitNames("pods,statefulset,service,configmap,pdb -l app.kubernetes.io/instance=orders", "")
	same(t, map[string][2]any{"the pods of the two": {n.uids(others), pods}, "the claims after the removal": {n.uids("pvc"), claims}})
	n.run(upgradeRelease("orders"))
	n.allReady("orders")
	same(t, map[string][2]any{"the claims of a new release": {n.uids("pvc"), claims}})

	// The delivered files also stay when no sink writes there any more.
	receiver, _, _ := strings.Cut(fromManual(t, "toml", "[receiver.kafka]"), "[sinks.")
	write(t, n.dir+"/forebay.toml", receiver+"[sinks.console.stdout]\n")
	n.run(upgradeRelease("orders"))
	n.roll("orders")
	n.run("helm uninstall clicks orders")
	n.awaitNames("pods", threePods)
	same(t, map[string][2]any{"the claims at the end": {n.uids("pvc"), claims}})
}

func anUpgradeKeepsTheMajority(n namespace) {
	installChart(n)
	upgrade := upgradeRelease("forebay")
	n.setReady(false, "forebay-0")
	n.awaitReady("forebay", 2)
	n.run(upgrade) // restarts nothing
	pods := n.uids("pods")
	n.refuses(upgrade+" --set image.tag=bad", "restarting forebay-2 would leave the cluster without a majority", "forebay-0")
	n.run(upgrade + " --set image.tag=bad,checkMajority=false --dry-run=server")
	same(n.t, map[string][2]any{"the pods": {n.uids("pods"), pods}})

	// The last pod of a bad upgrade never gets ready. That must not block the correction.
	n.allReady("forebay")
	n.run(upgrade + " --set image.tag=bad")
	n.await("kubectl get pod forebay-2 -o jsonpath='{..image}'", "registry.example.com/forebay:bad")
	n.run(upgrade + " --set image.tag=good")
	n.roll("forebay")

	upgrade += " --set image.tag=good,restartOnChange=false"
	n.run(upgrade)
	n.roll("forebay")
	revision := n.get("statefulset forebay").at("metadata.generation")
	n.edit("forebay.toml", `["orders"]`, `["returns"]`)
	n.run(upgrade)
	contains(n.t, n.get("configmap forebay").at("data").String(), "returns")
	same(n.t, map[string][2]any{"a restart for a reload": {n.get("statefulset forebay").at("metadata.generation"), revision}})
}

func theChartsVolumesGrow(n namespace) {
	installChart(n)
	n.refuses(upgradeRelease("forebay")+" --set storage.log.class=fast", "storage.log.class", "cannot be changed")
	n.edit("values.yaml", "50Gi", "100Gi")
	n.refuses(upgradeRelease("forebay"), "expand the volume claims first")
	contains(n.t, n.get("configmap forebay").at("data").String(), `maxBytes = "40960MiB"`)
	growClaims(n)
	n.typed("helm upgrade")
	n.roll("forebay")
	hasGrown(n, `maxBytes = "81920MiB"`)
}

func theChartsJob(n namespace) {
	installChart(n)
	stop, _, _ := strings.Cut(fromManual(n.t, "sh", "--replicas=0"), "kubectl create")
	n.run(stop)
	n.typed("helm template")
	theJobHasTheDisk(n)
	n.run(upgradeRelease("forebay") + " --set image.tag=next") // kubectl has scaled, and Helm must not mind
	n.roll("forebay")
}

func theChartTakesOverFromTheManifests(n namespace) {
	installManifests(n)
	claims := n.uids("pvc")
	n.run("kubectl delete -f " + editedFile)
	n.awaitNames("pods", "")
	n.writeChartInput()
	n.run(upgradeRelease("forebay") + " --set storage.out.existingClaim=forebay-out")
	n.allReady("forebay")
	n.validate("forebay-0")
	n.run("helm uninstall forebay")
	same(n.t, map[string][2]any{"the claims": {n.uids("pvc"), claims}})
}
