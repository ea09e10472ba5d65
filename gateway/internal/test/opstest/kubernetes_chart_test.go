package opstest_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/test/testserver"
)

// template prepares `helm template`, which asks no cluster.
func template(t *testing.T, name, config string, flags ...string) *exec.Cmd {
	t.Helper()
	helm, home := filepath.Join(testserver.KubernetesTools(t), "helm"), t.TempDir()
	write(t, home+"/forebay.toml", config)
	cmd := command(t, append([]string{helm, "template", name, chart, "--set-file", "config=" + home + "/forebay.toml"}, flags...)...)
	cmd.Env = []string{"HOME=" + home}
	return cmd
}

func render(t *testing.T, config string, flags ...string) deployment {
	t.Helper()
	return parseDeployment(t, succeed(t, template(t, "forebay", config, flags...)))
}

const chartsReceiver = `
[receivers.web.http]
listen   = ":8443"
topics   = ["events"]
tokens   = ["${file:/etc/forebay-secrets/values/posts-token}"]
tls.cert = "/etc/forebay-secrets/forebay-posts/forebay-posts.crt"
tls.key  = "/etc/forebay-secrets/forebay-posts/forebay-posts.key"
`

func TestKubernetesChartsConfigurationFormsACluster(t *testing.T) {
	config := replaced(t, fromManual(t, "toml", "[receiver.kafka]"), `"orders"`, `"user-behavior-topic"`, "shared ", "encoding = 'utf8'\nshared ")
	d := render(t, config+chartsReceiver, "--set", "secrets.existing={forebay-posts},serviceMonitor.enabled=true,secrets.values.posts-token="+postsToken)
	same(t, map[string][2]any{
		"the Service's ports": {d.posts.at("spec.ports"), "[map[name:posts-8443 port:8443 targetPort:posts-8443]]"},
		"the pod's port":      {d.container.at("ports").named("posts-8443").at("containerPort"), 8443},
		"the pods for posts":  {d.posts.at("spec.selector"), d.pod.at("metadata.labels")},
	})
	secrets := secrets(t)
	secrets[d.kinds["Secret"].at("metadata.name").String()] = secretFiles(t, d.kinds["Secret"])
	validateAs(t, d, "forebay-0", secrets)
	formsACluster(t, d, secrets)
}

func TestKubernetesChartIsValidWithOneNodeOrFive(t *testing.T) {
	needKubernetes(t)
	secrets, certs := secrets(t), t.TempDir()
	run(t, program(t), "operator", "certificates", certs, "forebay-0", "forebay-4")
	for _, name := range []string{"ca.crt", "forebay-0.crt", "forebay-0.key", "forebay-4.crt", "forebay-4.key"} {
		secrets["forebay-tls"][name] = read(t, filepath.Join(certs, name))
	}
	for _, nodes := range []int{1, 5} {
		d := render(t, fromManual(t, "toml", "[receiver.kafka]"), "--set", fmt.Sprint("replicas=", nodes))
		same(t, map[string][2]any{"the peers": {strings.Count(d.config, ".forebay:8421"), nodes}, "the pods": {d.kinds["StatefulSet"].at("spec.replicas"), nodes}})
		validateAs(t, d, fmt.Sprint("forebay-", nodes-1), secrets)
	}
}

// The chart reads the TOML and writes it again.
func TestKubernetesChartChangesNoValue(t *testing.T) {
	const config = `
[node]
gateway = "other"
memory = "1GiB"
stopTimeout = "1m30s"
[cluster]
lanes = 6
[wal]
maxBytes = 9007199254740993
[receiver.backpressure]
enabled = false
zero = 0
whole = 1.0
small = 0.000001
[sinks.empty.stdout]
[sinks."a.b".mapping]
filter = '''
  value.text matches "\d+ {{ .Values }}" # ü

---
'''
none = []
blank = ""
columns = ["id", { name = "n", value = 'a + "b"', nested = { k = [1, 2] } }]
[[sinks.list.mapping.columns]]
name = "z"
[[sinks.list.mapping.columns]]
name = "a"
`
	d := render(t, config)
	got, want := parseTOML(t, d.config), parseTOML(t, config)
	for table, keys := range map[string][]string{"node": {"id", "dataDir", "http", "clusterTLS", "token", "logFormat"}, "cluster": {"listen", "peers", "tls"}} {
		for _, key := range keys {
			delete(got[table].(map[string]any), key)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	same(t, map[string][2]any{
		"the grace period":    {d.pod.at("spec.terminationGracePeriodSeconds"), 115},
		"a claim for no file": {d.kinds["PersistentVolumeClaim"], nil},
		"a Service for posts": {d.posts, nil},
	})
}

func TestKubernetesChartTakesItsValues(t *testing.T) {
	config, plain := fromManual(t, "toml", "[receiver.kafka]"), readDeployment(t)
	d := render(t, config)
	for _, key := range []string{"image", "args", "env", "startupProbe", "livenessProbe", "readinessProbe", "resources", "securityContext"} {
		same(t, map[string][2]any{"the default " + key: {d.container.at(key), plain.container.at(key)}})
	}
	for _, key := range []string{"spec.securityContext", "spec.terminationGracePeriodSeconds"} {
		same(t, map[string][2]any{"the default " + key: {d.pod.at(key), plain.pod.at(key)}})
	}

	flags := []string{
		"--set", "resources.limits.memory=4Gi,storage.log.size=1Ti,storage.log.class=fast,storage.out.size=7Gi,storage.out.class=nfs",
		"--set", "secrets.tls=certs,secrets.token=admin,image.pullSecrets={pull},serviceAccountName=lake,tolerations[0].operator=Exists",
		"--set", "offline.args={operator,adopt},offline.node=2",
	}
	d = render(t, config, flags...)
	log, out := d.kinds["StatefulSet"].at("spec.volumeClaimTemplates").items()[0].at("spec"), d.kinds["PersistentVolumeClaim"].at("spec")
	volumes, job := d.pod.at("spec.volumes"), d.running(d.kinds["Job"])
	contains(t, d.config, `memory = "2048MiB"`, `maxBytes = "838860MiB"`)
	same(t, map[string][2]any{
		"the limit":        {d.container.at("resources.limits.memory"), "4Gi"},
		"the log's size":   {log.at("resources.requests.storage"), "1Ti"},
		"the log's class":  {log.at("storageClassName"), "fast"},
		"the files' size":  {out.at("resources.requests.storage"), "7Gi"},
		"the files' class": {out.at("storageClassName"), "nfs"},
		"the certificates": {volumes.named("tls").at("secret.secretName"), "certs"},
		"the token":        {volumes.named("token").at("secret.secretName"), "admin"},
		"the pull secrets": {d.pod.at("spec.imagePullSecrets"), "[map[name:pull]]"},
		"the account":      {d.pod.at("spec.serviceAccountName"), "lake"},
		"the tolerations":  {d.pod.at("spec.tolerations"), "[map[operator:Exists]]"},
		"the Job's args":   {job.args(), "[operator adopt --config /etc/forebay/forebay.toml]"},
	})
	jobSeesTheNode(t, d, job, "forebay-2")
}

func TestKubernetesChartRefusesMistakes(t *testing.T) {
	needKubernetes(t)
	const good = "[sinks.out.stdout]\n"
	for _, c := range []struct{ name, config, set, says string }{
		{"forebay", "", "", "config is required"},
		{"forebay", good + "dir = \n", "", "config: toml: line 2"},
		{"forebay", "[node]\nid = 'n1'\ntls.cert = 'c'\n[cluster.peers]\nn1 = 'a:1'", "", "remove these keys, because the chart sets them: cluster.peers, node.id, node.tls"},
		{"forebay", good, "env[0].name=POD_NAME", "env: remove POD_NAME"},
		{"forebay", good, "env[0].name=RATE,env[0].value=5", "value"},
		{"forebay", good, `podLabels.app\.kubernetes\.io/name=x`, "podLabels: remove app.kubernetes.io/name"},
		{"forebay", good, "extraVolumeMounts[0].mountPath=/mnt/forebay-out/files", "would hide part of the log or of the delivered files"},
		{"forebay", good, "affinity.nodeAfinity.x=y", "nodeAfinity"},
		{"forebay", "node.readToken = 'x'", "serviceMonitor.enabled=true", "readTokenSecret is required"},
		{"forebay", "[node]\nstopTimeout = '${env:STOP}'", "", "node.stopTimeout"},
		{"forebay", "[receiver.kafka]\ntopics = ['a']", "", "set receiver.kafka.group"},
		{"forebay", "[receivers.eu.kafka]\ntopics = ['a']", "", "set receivers.eu.kafka.group"},
		{"forebay", "[receivers.web.http]\nlisten = '127.0.0.1:8080'", "", "a Service cannot reach the address in receivers.web.http.listen"},
		{"forebay", "[sinks.files.file]\ndir = '/tmp/out'", "", "sink files writes to /tmp/out, which is not on a persistent volume"},
		{"forebay", "[sinks.files.file]\ndir = '/var/lib/forebay/out'", "", "on the log's volume and would be deleted during a recovery"},
		{"forebay", "[sinks.db.sqlite]\npath = 'out.db'", "", "sink db writes to out.db"},
		{"forebay", good, "replicas=2", "replicas"},
		{"forebay", good, "storage.log.sice=1Gi", "sice"},
		{"forebay", good, "storage.log.size=50GB", "size"},
		{"forebay", good, "secrets.values.pin=12345678", "pin"},
		{"for.bay", good, "", "invalid release name: it is used to name a Service"},
	} {
		out, err := template(t, c.name, c.config, "--set="+c.set).CombinedOutput()
		if err == nil || !strings.Contains(string(out), c.says) {
			t.Errorf("want a refusal that says %q: %v\n%s", c.says, err, out)
		}
	}
}
