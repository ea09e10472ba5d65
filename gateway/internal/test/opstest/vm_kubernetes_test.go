package opstest_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// podGateway is the gateway "forebay" in its own namespace of a vmCluster, with a load from Kafka and
// over HTTP.
type podGateway struct {
	namespace
	machine          *machine
	database         database
	broker           string
	produced, posted *stream
}

func (c vmCluster) newGateway(t *testing.T, topic string) *podGateway {
	g := &podGateway{
		namespace: newNamespaceWith(t, c.plane, c.admin.packaged),
		machine:   &machine{t: t, login: c.login},
		database:  startDatabase(t),
	}
	g.broker, g.produced = startKafka(t, topic, "")
	g.run("kubectl create configmap emulation --from-literal=" + strings.Join(emulationSettings, " --from-literal="))
	g.typed("secret generic forebay-tls")
	g.typed("secret generic " + postsSecret)
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := c.admin.shell("kubectl -n " + g.name + " get pods -o wide; kubectl -n " + g.name + " events | tail -n 40\n" +
				"for i in 0 1 2; do kubectl -n " + g.name + " logs forebay-$i --tail 40 || true; done").CombinedOutput()
			t.Logf("the pods:\n%s", out)
		}
		c.admin.run("kubectl -n " + g.name + " delete statefulset --all --cascade=foreground --timeout=5m")
	})
	return g
}

func (g *podGateway) startPosts() {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(read(g.t, g.dir+"/posts/ca.crt")))
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: postsSecret}}
	address := g.run("kubectl get service " + postsSecret + " -o jsonpath='{.spec.clusterIP}:{.spec.ports[0].port}'")
	g.posted = startPosts(g.t, transport, "https://"+address+"/topics/events", g.run("cat posts-token"))
	g.posted.awaitFlow()
}

// awaitHealthy waits as the manual does, and then for further acknowledgments.
func (g *podGateway) awaitHealthy() {
	g.t.Helper()
	g.run("kubectl rollout status statefulset forebay; kubectl exec forebay-0 -- forebay operator peers --wait")
	g.posted.awaitFlow()
}

func (g *podGateway) wantNoRestarts() {
	g.t.Helper()
	same(g.t, map[string][2]any{"the restarts": {g.run("kubectl get pods -o jsonpath='{..restartCount}'"), "0 0 0"}})
}

func (g *podGateway) count(inFiles ...*stream) {
	volume := g.get("pvc forebay-out").at("spec.volumeName").String()
	wantEachOnce(g.t, "the table", g.database.names, g.produced, g.posted)
	wantEachOnce(g.t, "the files", g.machine.namesIn("/srv/"+volume+"/files"), inFiles...)
	g.run("kubectl exec forebay-0 -- forebay audit --strict --wait 2m -c " + installedConfig)
	g.wantNoRestarts()
}

// Three nodes share two emulated cores. They therefore have only one lane, use the manual's setting for
// throttled containers, and neither insist on machines of their own nor request a whole core.
const (
	chartAdditions = `
[cluster]
electionTimeout = "5s"
lanes = 1

[receivers.web.http]
listen   = ":8443"
topics   = ["events"]
bodies   = "declared"
tokens   = ["${file:/etc/forebay-secrets/forebay-posts/posts-token}"]
tls.cert = "/etc/forebay-secrets/forebay-posts/forebay-posts.crt"
tls.key  = "/etc/forebay-secrets/forebay-posts/forebay-posts.key"
`
	valuesAdditions = `
secrets: {existing: [forebay-posts]}
affinity: {podAntiAffinity: {}}
resources: {requests: {cpu: 200m}}
envFrom: [{configMapRef: {name: emulation}}]
`
)

func (c vmCluster) theChartSurvivesFailures(t *testing.T) {
	g := c.newGateway(t, "orders")
	g.writeChartInput()
	g.edit("forebay.toml", "kafka:9092", g.broker, "hideState = true\n", "hideState = true\nencoding = \"utf8\"\n"+g.database.sink()+chartAdditions)
	g.edit("values.yaml", "registry.example.com", registry, "storage:", valuesAdditions+"storage:")
	upgrade := fromManual(t, "sh", "helm upgrade")
	last := lastPackages(t).version

	step(t, "install "+last, func() {
		g.unpackLastChart()
		g.run(replaced(t, upgrade, "ops/helm", "helm"))
		g.startPosts()
		g.wantImage(last)
	})
	step(t, "rolling upgrade", func() {
		notes := g.rollOut(upgradeRelease("forebay"))
		commands := regexp.MustCompile(`(?m)^  kubectl .*$`).FindAllString(notes, -1)
		if len(commands) == 0 {
			g.t.Errorf("the chart's notes have no command:\n%s", notes)
		}
		for _, command := range commands {
			g.run(command)
		}
		g.posted.awaitFlow()
		g.wantImage(newPackages(t).version)
	})
	step(t, "deleted pod", func() {
		g.run("kubectl delete pod forebay-1")
		g.awaitHealthy()
	})
	step(t, "lost volume", func() {
		lost := g.get("pvc data-forebay-2").at("spec.volumeName")
		g.typed("delete pvc data-forebay-2")
		same(t, map[string][2]any{"a new volume": {g.get("pvc data-forebay-2").at("spec.volumeName") != lost, true}})
		g.posted.awaitFlow()
	})
	step(t, "bad configuration and rollback", g.rollBack)
	step(t, "count", func() { g.count(g.produced) })
}

func (g *podGateway) wantImage(version string) {
	g.t.Helper()
	images := g.run("kubectl get pods -o jsonpath='{..containerStatuses[*].image}'")
	same(g.t, map[string][2]any{"the pods with version " + version: {strings.Count(images, "forebay:"+version), 3}})
}

// rollOut runs a command that replaces the pods. It checks that a pod is stopped only when DNS answers with the
// new address of the pod that was replaced before it. With a slow clock, minReadySeconds has no effect,
// because the kubelet's timestamps lag behind the control plane's.
func (g *podGateway) rollOut(command string) (printed string) {
	const state = "kubectl get pod --ignore-not-found -o jsonpath='{.metadata.uid}{.metadata.deletionTimestamp}' "
	order := []string{"forebay-2", "forebay-1", "forebay-0"}
	running := map[string]string{}
	for _, name := range order {
		running[name] = g.run(state + name)
	}
	printed = g.run(command)
	for i, name := range order {
		eventually(g.t, name+" to be stopped", func() error {
			if g.run(state+name) == running[name] {
				return errors.New("it is still running")
			}
			return nil
		})
		if i > 0 {
			g.wantAddressKnown(order[i-1])
		}
	}
	return printed
}

func (g *podGateway) wantAddressKnown(name string) {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(hostAddress, "53"))
	}}
	found, err := resolver.LookupHost(g.t.Context(), name+".forebay."+g.name+".svc.cluster.local.")
	must(g.t, err)
	same(g.t, map[string][2]any{"the address of " + name: {strings.Join(found, " "), g.get("pod " + name).at("status.podIP")}})
}

func (g *podGateway) rollBack() {
	untouched := g.uids("pod forebay-0 forebay-1")
	g.edit("forebay.toml", "hideState", "hideStat")
	g.run(upgradeRelease("forebay"))
	eventually(g.t, "forebay-2 to reject the configuration", func() error {
		return g.shell("kubectl logs forebay-2 | grep -w hideStat").Run()
	})
	g.posted.awaitFlow()
	g.typed("helm rollback")
	g.awaitHealthy()
	same(g.t, map[string][2]any{"the other pods": {g.uids("pod forebay-0 forebay-1"), untouched}})
}

func (c vmCluster) theManifestsStart(t *testing.T) {
	g := c.newGateway(t, "user-behavior-topic")
	g.edit(editedFile, "image: forebay", "image: "+registry+"/forebay", "kafka:9092", g.broker,
		`# electionTimeout = "2s"`, `electionTimeout = "5s"`, "# lanes = 6", "lanes = 1", `cpu: "1"`, "cpu: 200m", "kubernetes.io/hostname", "example.com/no-such-label",
		"          env:\n", "          envFrom: [{configMapRef: {name: emulation}}]\n          env:\n",
		"    [sinks.files.file]", strings.ReplaceAll("\n"+g.database.sink(), "\n", "\n    ")+"[sinks.files.file]")
	path := g.dir + "/" + editedFile
	write(t, path, uncommentPosts(read(t, path)))
	step(t, "apply", func() {
		g.typed("kubectl apply")
		g.startPosts()
	})
	step(t, "count", func() { g.count(g.produced, g.posted) })
}
