package opstest_test

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"go.yaml.in/yaml/v3"

	"forebay/gateway/internal/config"
	"forebay/internal/base/loopback"
	"forebay/internal/base/release"
	"forebay/internal/base/systemd/systemdtest"
	"forebay/internal/test/await"
	"forebay/internal/test/testserver"
)

const (
	manifests   = "kubernetes/forebay.yaml"
	outClaim    = "kubernetes/claims/forebay-out.yaml"
	offlineJob  = "kubernetes/jobs/offline.yaml"
	chart       = "helm/forebay"
	kubeManual  = "../docs/kubernetes.md"
	postsSecret = "forebay-posts"
)

// dnsSeconds is how long most clusters cache a pod's address, which therefore outlives the pod.
const dnsSeconds = 30

const postsToken = "a-token-for-posts"

// object is a piece of a manifest.
type object struct{ value any }

// at follows a path such as "spec.ports". What is missing gives the zero object.
func (o object) at(path string) object {
	for key := range strings.SplitSeq(path, ".") {
		table, _ := o.value.(map[string]any)
		o.value = table[key]
	}
	return o
}

func (o object) String() string { return fmt.Sprint(o.value) }

func (o object) items() (items []object) {
	list, _ := o.value.([]any)
	for _, item := range list {
		items = append(items, object{item})
	}
	return items
}

// named returns the item of a list that has a name.
func (o object) named(name string) object {
	for _, item := range o.items() {
		if item.at("name").String() == name {
			return item
		}
	}
	return object{}
}

// deployment holds the manifests.
type deployment struct {
	kinds          map[string]object
	pod, container object
	posts          object // the Service for posts, which kinds leaves out
	config         string
}

func parseObject(t *testing.T, text string) (o object) {
	t.Helper()
	must(t, yaml.Unmarshal([]byte(text), &o.value))
	return o
}

func readDeployment(t *testing.T) deployment {
	t.Helper()
	return parseDeployment(t, read(t, manifests))
}

func parseDeployment(t *testing.T, documents string) deployment {
	t.Helper()
	d := deployment{kinds: map[string]object{}}
	for text := range strings.SplitSeq(documents, "\n---\n") {
		o := parseObject(t, text)
		if strings.HasSuffix(o.at("metadata.name").String(), "-posts") {
			d.posts = o
			continue
		}
		d.kinds[o.at("kind").String()] = o
	}
	d.pod = d.kinds["StatefulSet"].at("spec.template")
	d.container = d.pod.at("spec.containers").named("forebay")
	d.config, _ = d.kinds["ConfigMap"].at("data").value.(map[string]any)["forebay.toml"].(string)
	return d
}

// withPosts uncomments the HTTP receiver.
func (d deployment) withPosts() deployment {
	d.config = uncommentPosts(d.config)
	return d
}

func uncommentPosts(text string) string {
	table := regexp.MustCompile(`(?m)^ *# \[receivers\.web\.http\]\n( *# .*\n)+`)
	return table.ReplaceAllStringFunc(text, func(lines string) string {
		return regexp.MustCompile(`(?m)^( *)# `).ReplaceAllString(lines, "$1")
	})
}

// running returns the deployment with the pod of a Job in place of the node's.
func (d deployment) running(job object) deployment {
	d.pod = job.at("spec.template")
	d.container = d.pod.at("spec.containers").named("forebay")
	return d
}

// args returns the arguments of the container.
func (d deployment) args() (args []string) {
	for _, arg := range d.container.at("args").items() {
		args = append(args, arg.String())
	}
	return args
}

// same compares pairs of what is there and what is wanted, as they print.
func same(t *testing.T, pairs map[string][2]any) {
	t.Helper()
	for what, pair := range pairs {
		if got, want := fmt.Sprint(pair[0]), fmt.Sprint(pair[1]); got != want {
			t.Errorf("%s: %s, want %s", what, got, want)
		}
	}
}

// below moves the paths of the volumes below a directory.
func (d deployment) below(dir, text string) string {
	var pairs []string
	for _, mount := range d.container.at("volumeMounts").items() {
		if path := mount.at("mountPath").String() + "/"; path != "/tmp/" {
			pairs = append(pairs, path, dir+path)
		}
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func TestTheManifestsFitTogether(t *testing.T) {
	d, dir := readDeployment(t).withPosts(), t.TempDir()
	write(t, dir+"/etc/forebay-token/token", "a-token-for-this-test")
	write(t, dir+"/etc/forebay-posts/posts-token", postsToken)
	t.Setenv("POD_NAME", "forebay-1")
	file, err := config.Parse("forebay.toml", []byte(d.below(dir, d.config)), usedKinds())
	must(t, err)
	set, service, labels := d.kinds["StatefulSet"], d.kinds["Service"], d.pod.at("metadata.labels")
	port := func(name string) object { return d.container.at("ports").named(name).at("containerPort") }
	peers := map[string]string{}
	for i := range set.at("spec.replicas").value.(int) {
		pod := fmt.Sprintf("%s-%d", set.at("metadata.name"), i)
		peers[pod] = fmt.Sprintf("%s.%s:%s", pod, service.at("metadata.name"), port("peers"))
	}
	same(t, map[string][2]any{
		"the peers":                    {file.Cluster.Peers, peers},
		"the node's id":                {file.Node.ID, "forebay-1"},
		"the source of the id":         {d.container.at("env").named("POD_NAME").at("valueFrom.fieldRef.fieldPath"), "metadata.name"},
		"the port of HTTP":             {file.Node.HTTP, ":" + port("https").String()},
		"the port of the peers":        {file.Cluster.Listen, ":" + port("peers").String()},
		"the port of posts":            {file.Receivers["web"].HTTP.Listen, ":" + port(d.posts.at("spec.ports").named("posts").at("targetPort").String()).String()},
		"the pods for posts":           {d.posts.at("spec.selector"), labels},
		"no posts before readiness":    {d.posts.at("spec.publishNotReadyAddresses"), nil},
		"the governing service":        {set.at("spec.serviceName"), service.at("metadata.name")},
		"a headless service":           {service.at("spec.clusterIP"), "None"},
		"names before readiness":       {service.at("spec.publishNotReadyAddresses"), true},
		"all pods at once":             {set.at("spec.podManagementPolicy"), "Parallel"},
		"the pods of the service":      {service.at("spec.selector"), labels},
		"the pods of the set":          {set.at("spec.selector.matchLabels"), labels},
		"the pods of the budget":       {d.kinds["PodDisruptionBudget"].at("spec.selector.matchLabels"), labels},
		"a majority stays":             {d.kinds["PodDisruptionBudget"].at("spec.maxUnavailable"), 1},
		"not root":                     {d.pod.at("spec.securityContext.runAsNonRoot"), true},
		"a Secret among the manifests": {d.kinds["Secret"], nil},
		"a claim among the manifests":  {d.kinds["PersistentVolumeClaim"], nil},
		"the claim of the files":       {d.pod.at("spec.volumes").named("out").at("persistentVolumeClaim.claimName"), parseObject(t, read(t, outClaim)).at("metadata.name")},
	})
	if grace := d.pod.at("spec.terminationGracePeriodSeconds").value.(int); time.Duration(grace)*time.Second <= time.Duration(file.Node.StopTimeout) {
		t.Errorf("%d s are too few for node.stopTimeout", grace)
	}
	secret := regexp.MustCompile(`(?i)token|password|secret`)
	for _, variable := range d.container.at("env").items() {
		if secret.MatchString(variable.at("name").String()) && variable.at("valueFrom.secretKeyRef").value == nil {
			t.Errorf("%s does not come from a Secret", variable.at("name"))
		}
	}
	if shown, err := file.Render(); err != nil || strings.Contains(shown, "[redacted]") {
		t.Errorf("a secret is written in the configuration: %v\n%s", err, shown)
	}
}

func TestTheManifestsAndTheChartHaveThisVersion(t *testing.T) {
	d, about := readDeployment(t), parseObject(t, read(t, chart+"/Chart.yaml"))
	job := d.running(parseObject(t, read(t, offlineJob)))
	same(t, map[string][2]any{
		"the image of " + manifests:  {d.container.at("image"), "forebay:" + release.Version},
		"the image of " + offlineJob: {job.container.at("image"), "forebay:" + release.Version},
		"the chart's version":        {about.at("version"), release.Version},
		"the chart's appVersion":     {about.at("appVersion"), release.Version},
	})
}

func TestWithoutTheSecretForPostsNoReceiverListens(t *testing.T) {
	d, dir := readDeployment(t), t.TempDir()
	write(t, dir+"/etc/forebay-token/token", "a-token-for-this-test")
	t.Setenv("POD_NAME", "forebay-1")
	file, err := config.Parse("forebay.toml", []byte(d.below(dir, d.config)), usedKinds())
	must(t, err)
	same(t, map[string][2]any{
		"HTTP receivers":     {len(file.HTTPSources()), 0},
		"an optional Secret": {d.pod.at("spec.volumes").named("posts").at("secret.optional"), true},
	})
	_, err = config.Parse("forebay.toml", []byte(d.below(dir, d.withPosts().config)), usedKinds())
	contains(t, fmt.Sprint(err), "cannot read ${file:"+dir+"/etc/forebay-posts/posts-token}")
}

func TestTheJobSeesWhatANodeSees(t *testing.T) {
	node := readDeployment(t)
	jobSeesTheNode(t, node, node.running(parseObject(t, read(t, offlineJob))), "forebay-0")
}

func jobSeesTheNode(t *testing.T, node, job deployment, id string) {
	t.Helper()
	volumes := job.pod.at("spec.volumes")
	same(t, map[string][2]any{
		"the node":      {job.container.at("env").named("POD_NAME").at("value"), id},
		"its disk":      {volumes.named("data").at("persistentVolumeClaim.claimName"), "data-" + id},
		"other volumes": {volumes.items()[1:], node.pod.at("spec.volumes").items()},
		"the mounts":    {job.container.at("volumeMounts"), node.container.at("volumeMounts")},
		"the user":      {job.pod.at("spec.securityContext"), node.pod.at("spec.securityContext")},
		"one attempt":   {job.pod.at("spec.restartPolicy"), "Never"},
	})
}

func TestKubeconformPassesTheManifests(t *testing.T) {
	needE2E(t)
	home := testserver.Installed("kubernetes")
	versions, _ := filepath.Glob(home + "/schemas/*")
	if len(versions) == 0 {
		t.Fatalf("%s has no schemas: run .ci/install-packaging", home)
	}
	misspelt := filepath.Join(t.TempDir(), "misspelt.yaml")
	write(t, misspelt, replaced(t, read(t, manifests), "livenessProbe:", "lifenessProbe:"))
	for _, schemas := range versions {
		check := []string{home + "/kubeconform", "-summary", "-schema-location", schemas + "/{{.ResourceKind}}{{.KindSuffix}}.json"}
		contains(t, run(t, append(check, manifests, outClaim, offlineJob)...), "Valid: 7, Invalid: 0, Errors: 0, Skipped: 0")
		out, _ := command(t, append(check, misspelt)...).CombinedOutput()
		contains(t, string(out), "lifenessProbe", "Invalid: 1")
	}
}

// pod is a process in place of a pod. Its volumes are below dir.
type pod struct {
	deployment
	name, dir, http string
	listen          string // of the HTTP receiver
	socket          *systemdtest.Socket
}

// secrets makes the Secrets by the commands of the manual, and returns their files by name.
func secrets(t *testing.T) map[string]map[string]string {
	t.Helper()
	manual, dir := strings.ReplaceAll(read(t, kubeManual), "\\\n", ""), t.TempDir()
	for _, typed := range regexp.MustCompile(`(?m)^forebay (operator certificates .*)`).FindAllStringSubmatch(manual, -1) {
		made := command(t, append([]string{program(t)}, strings.Fields(typed[1])...)...)
		made.Dir = dir
		succeed(t, made)
	}
	write(t, dir+"/posts-token", postsToken+"\n")
	write(t, dir+"/token", "a-token-for-this-test\n")
	all := map[string]map[string]string{}
	for _, typed := range regexp.MustCompile(`kubectl create secret generic (\S+) (--from-file.*)`).FindAllStringSubmatch(manual, -1) {
		all[typed[1]] = map[string]string{}
		for flag := range strings.FieldsSeq(run(t, "bash", "-c", "echo "+typed[2])) {
			name := strings.TrimPrefix(flag, "--from-file=")
			all[typed[1]][filepath.Base(name)] = read(t, filepath.Join(dir, name))
		}
	}
	if _, there := all["forebay-tls"]["ca.key"]; there {
		t.Error("the pods get the key of the authority")
	}
	return all
}

// mount fills the volumes. It stands in for the kubelet.
func (p pod) mount(t *testing.T, config string, secrets map[string]map[string]string) {
	t.Helper()
	for _, mount := range p.container.at("volumeMounts").items() {
		dir, volume := p.dir+mount.at("mountPath").String(), p.pod.at("spec.volumes").named(mount.at("name").String())
		must(t, os.MkdirAll(dir, 0o755))
		secret := volume.at("secret")
		files, there := secrets[secret.at("secretName").String()]
		if secret.value != nil && !there && secret.at("optional").value != true {
			t.Fatalf("%s cannot start without the Secret %s", p.name, secret.at("secretName"))
		}
		for name, text := range files {
			write(t, filepath.Join(dir, name), text)
		}
		if volume.at("configMap.name") == p.kinds["ConfigMap"].at("metadata.name") {
			write(t, dir+"/forebay.toml", p.below(p.dir, config))
		}
	}
}

// command is the program with the container's variables.
func (p pod) command(t *testing.T, secrets map[string]map[string]string, args ...string) *exec.Cmd {
	cmd := command(t, append([]string{program(t)}, strings.Fields(p.below(p.dir, strings.Join(args, " ")))...)...)
	cmd.Env = []string{"NOTIFY_SOCKET=" + p.socket.Path, "WATCHDOG_USEC=400000"}
	if dir := p.container.at("workingDir"); dir.value != nil {
		cmd.Dir = p.dir + dir.String()
	}
	for _, source := range p.container.at("envFrom").items() {
		for name, value := range secrets[source.at("secretRef.name").String()] {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
	}
	for _, variable := range p.container.at("env").items() {
		value := strings.ReplaceAll(p.below(p.dir, variable.at("value").String()), "127.0.0.1:8420", p.http)
		if from := variable.at("valueFrom.secretKeyRef"); from.value != nil {
			value = secrets[from.at("name").String()][from.at("key").String()]
		} else if variable.at("valueFrom.fieldRef").value != nil {
			value = p.name
		}
		cmd.Env = append(cmd.Env, variable.at("name").String()+"="+value)
	}
	return cmd
}

// probe asks as the kubelet does, which checks no certificate and has no token.
func (p pod) probe(t *testing.T, kind string) error {
	get := p.container.at(kind + ".httpGet")
	url := strings.ToLower(get.at("scheme").String()) + "://" + p.http + get.at("path").String()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	must(t, err)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	answer, err := (&http.Client{Transport: transport, Timeout: patience}).Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s", url, answer.Status)
	}
	return nil
}

// newPods lays out three pods. Only paths, addresses and the free space differ from the manifest.
func newPods(t *testing.T, d deployment, broker, shared string, secrets map[string]map[string]string) (pods []pod) {
	t.Helper()
	var free []string
	for range 9 {
		address, err := loopback.Free(free...)
		must(t, err)
		free = append(free, address)
	}
	for i := range 3 {
		p := pod{deployment: d, name: fmt.Sprint("forebay-", i), dir: t.TempDir(), http: free[3+i], listen: free[6+i], socket: systemdtest.Listen(t)}
		p.mount(t, replaced(t, strings.ReplaceAll(d.config, ":8443", p.listen),
			`":8420"`, `"`+p.http+`"`, `":8421"`, `"`+free[i]+`"`, "kafka:9092", broker, "[wal]", "[wal]\nminFree = '1MiB'",
			"forebay-0.forebay:8421", free[0], "forebay-1.forebay:8421", free[1], "forebay-2.forebay:8421", free[2],
			"/mnt/forebay-out/", shared+"/",
		), secrets)
		pods = append(pods, p)
	}
	return pods
}

// TestTheManifestsConfigurationFormsACluster also listens as systemd would. A node that waits for
// the others has started, is alive, and feeds the watchdog.
func TestTheManifestsConfigurationFormsACluster(t *testing.T) {
	formsACluster(t, readDeployment(t).withPosts(), secrets(t))
}

// newClicks starts a Kafka with the topic of the manifests, which has some records.
func newClicks(t *testing.T) (broker string, clicks *topic) {
	t.Helper()
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(6, "user-behavior-topic"))
	must(t, err)
	t.Cleanup(kafka.Close)
	clicks = newTopic(t, kafka.ListenAddrs(), "user-behavior-topic")
	clicks.produce(t, 300)
	return kafka.ListenAddrs()[0], clicks
}

func formsACluster(t *testing.T, d deployment, secrets map[string]map[string]string) {
	t.Helper()
	shared, args := t.TempDir(), d.args()
	broker, clicks := newClicks(t)
	pods := newPods(t, d, broker, shared, secrets)
	var stops []func()
	for i, p := range pods {
		stops = append(stops, start(t, p.command(t, secrets, args...)))
		p.socket.Await("READY=1", 1)
		must(t, p.probe(t, "startupProbe"))
		must(t, p.probe(t, "livenessProbe"))
		if i < 2 {
			p.socket.Await("WATCHDOG=1", 5)
			if p.probe(t, "readinessProbe") == nil {
				t.Errorf("%s is ready before the cluster has formed", p.name)
			}
		}
	}
	allReady := func() {
		for _, p := range pods {
			await.Success(t, p.name+" to be ready", func() error { return p.probe(t, "readinessProbe") })
		}
	}
	allReady()
	succeed(t, pods[0].command(t, secrets, "health -c /etc/forebay/forebay.toml"))
	for _, verb := range []string{"pause", "resume"} { // as by kubectl exec; it needs the token
		await.Success(t, "sinks "+verb, func() error {
			if out, err := pods[1].command(t, secrets, "sinks", verb, "files").CombinedOutput(); err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
	}
	stops[2]() // the first step of a rolling update
	clicks.produce(t, 300)
	start(t, pods[2].command(t, secrets, args...))
	allReady()
	clicks.awaitDelivered(t, shared+"/files")
	pods[0].post(t, secrets[postsSecret]["ca.crt"])
	for _, p := range pods {
		p.scrape(t, secrets["forebay-tls"]["ca.crt"])
	}
}
