package opstest_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/systemd/systemdtest"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
	"forebay/internal/test/testserver"
)

// needKubernetes skips a test outside the stage kubernetes.
func needKubernetes(t *testing.T) {
	t.Helper()
	testserver.KubernetesTools(t)
}

// fromManual returns the only code block of the Kubernetes guide that is in a language and has a text.
func fromManual(t *testing.T, language, text string) string {
	t.Helper()
	return fromPage(t, kubeManual, language, text)
}

func fromPage(t *testing.T, page, language, text string) string {
	t.Helper()
	var found []string
	for _, block := range regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```$").FindAllStringSubmatch(read(t, page), -1) {
		if strings.Contains(block[1], text) {
			found = append(found, block[1])
		}
	}
	if len(found) != 1 {
		t.Fatalf("%d blocks of %s have %q", len(found), page, text)
	}
	return found[0]
}

// namespace is a user's shell in a namespace with the level "restricted". Its directory has a copy
// of the manifests and the chart.
type namespace struct {
	t         *testing.T
	name, dir string
	env       []string
	// packaged is the program from the packages. It is set only if a kubelet runs the pods.
	packaged string
}

func newNamespace(t *testing.T, plane *testserver.ControlPlane) namespace {
	t.Helper()
	return newNamespaceWith(t, plane, "")
}

func newNamespaceWith(t *testing.T, plane *testserver.ControlPlane, packaged string) namespace {
	t.Helper()
	name := strings.ToLower(filepath.Base(t.Name()))
	n := namespace{t: t, name: name, dir: t.TempDir(), env: plane.Environment(name), packaged: packaged}
	for _, folder := range []string{"kubernetes", "helm"} {
		must(t, os.CopyFS(filepath.Join(n.dir, "ops", folder), os.DirFS(folder)))
	}
	n.run("kubectl create namespace " + name)
	n.run("kubectl label namespace " + name + " pod-security.kubernetes.io/{enforce,warn}=restricted")
	n.await("kubectl get serviceaccount -o name", "serviceaccount/default")
	return n
}

func (n namespace) hasKubelet() bool { return n.packaged != "" }

// shell prepares a script. A warning of kubectl is an error. Without a kubelet, `kubectl exec` is only
// printed.
func (n namespace) shell(script string) *exec.Cmd {
	const prelude = `set -eo pipefail
kubectl() { if [ "$1" = exec ] && [ "$HAS_KUBELET" = false ]; then echo "$*"; else timeout 10m kubectl --warnings-as-errors "$@"; fi; }
forebay() { "$FOREBAY" "$@"; }
`
	forebay := n.packaged
	if !n.hasKubelet() {
		forebay = program(n.t)
	}
	cmd := command(n.t, "bash", "-c", prelude+script)
	cmd.Dir = n.dir
	cmd.Env = append(slices.Clone(n.env), "FOREBAY="+forebay, fmt.Sprint("HAS_KUBELET=", n.hasKubelet()))
	return cmd
}

func (n namespace) run(script string) string {
	n.t.Helper()
	return strings.TrimSpace(succeed(n.t, n.shell(script)))
}

// typed runs the block of the manual that has a text. Without a kubelet, it stops where the block waits
// for the pods.
func (n namespace) typed(text string) string {
	n.t.Helper()
	script := fromManual(n.t, "sh", text)
	if !n.hasKubelet() {
		script, _, _ = strings.Cut(script, "kubectl rollout status")
	}
	return n.run(script)
}

// refuses wants a script to fail, and to say why.
func (n namespace) refuses(script string, reasons ...string) {
	n.t.Helper()
	out, err := n.shell(script).CombinedOutput()
	if err == nil {
		n.t.Fatalf("%s has succeeded:\n%s", script, out)
	}
	contains(n.t, string(out), reasons...)
}

// pending starts a script that must wait, and returns once it has printed a text. The result waits
// for the script's success.
func (n namespace) pending(script, text string) (finish func() string) {
	n.t.Helper()
	process := subprocess.ForTest(n.t, n.shell("{\n"+script+"} >pending.log 2>&1"))
	n.await("grep -o -m 1 '"+text+"' pending.log", text)
	if process.Exited() {
		n.t.Fatalf("this has not waited:\n%s", script)
	}
	return func() string {
		n.t.Helper()
		err := process.Wait()
		log := read(n.t, filepath.Join(n.dir, "pending.log"))
		if err != nil {
			n.t.Fatalf("%s: %v\n%s", script, err, log)
		}
		return log
	}
}

// await waits until a script prints certain words.
func (n namespace) await(script, want string) {
	n.t.Helper()
	await.Success(n.t, script, func() error {
		out, err := n.shell(script).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		if !slices.Equal(strings.Fields(string(out)), strings.Fields(want)) {
			return fmt.Errorf("it prints %q, want %q", out, want)
		}
		return nil
	})
}

func (n namespace) get(what string) object {
	n.t.Helper()
	return parseObject(n.t, n.run("kubectl get -o json "+what))
}

func (n namespace) create(documents string) {
	n.t.Helper()
	cmd := n.shell("kubectl create -f -")
	cmd.Stdin = strings.NewReader(documents)
	succeed(n.t, cmd)
}

// edit replaces pairs of old and new text in a file of the directory.
func (n namespace) edit(file string, pairs ...string) {
	n.t.Helper()
	path := filepath.Join(n.dir, file)
	write(n.t, path, replaced(n.t, read(n.t, path), pairs...))
}

// awaitNames waits until the objects of some kinds are exactly the named ones.
func (n namespace) awaitNames(kinds, names string) {
	n.t.Helper()
	n.await("kubectl get "+kinds+" -o jsonpath='{.items[*].metadata.name}'", names)
}

// selector returns the selector of a Service, as kubectl takes it.
func (n namespace) selector(service string) string {
	n.t.Helper()
	var terms []string
	for label, value := range n.get("service " + service).at("spec.selector").value.(map[string]any) {
		terms = append(terms, fmt.Sprint(label, "=", value))
	}
	return strings.Join(terms, ",")
}

// uids tells objects from later ones of the same name.
func (n namespace) uids(what string) string {
	n.t.Helper()
	return n.run("kubectl get " + what + " -o jsonpath='{..metadata.uid}'")
}

// setReady reports pods as running, as a kubelet would. They have been so for longer than
// minReadySeconds.
func (n namespace) setReady(ready bool, pods ...string) {
	n.t.Helper()
	n.setReadySince(ready, time.Now().Add(-time.Hour), pods...)
}

func (n namespace) setReadySince(ready bool, since time.Time, pods ...string) {
	n.t.Helper()
	status := map[bool]string{true: "True", false: "False"}[ready]
	patch := `{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"` + status + `","lastTransitionTime":"` + since.UTC().Format(time.RFC3339) + `"}]}}`
	await.Success(n.t, "the pods to exist", func() error {
		return n.shell("kubectl patch pod --subresource=status -p '" + patch + "' " + strings.Join(pods, " ")).Run()
	})
}

// allReady reports the pods of a gateway as ready, and waits until its controllers know that.
func (n namespace) allReady(gateway string) {
	n.t.Helper()
	n.setReady(true, gateway+"-0", gateway+"-1", gateway+"-2")
	n.awaitReady(gateway, 3)
}

func (n namespace) awaitReady(gateway string, pods int) {
	n.t.Helper()
	n.await("kubectl get statefulset,pdb "+gateway+" -o jsonpath='{..status.availableReplicas} {..status.currentHealthy}'", fmt.Sprint(pods, pods))
}

// awaitObserved waits until the controller has acted on the StatefulSet's last change.
func (n namespace) awaitObserved(gateway string) {
	n.t.Helper()
	generation := n.get("statefulset " + gateway).at("metadata.generation")
	n.await("kubectl get statefulset "+gateway+" -o jsonpath='{.status.observedGeneration}'", generation.String())
}

// roll follows a rollout. It wants the pods replaced one by one, and reports each new one as ready.
func (n namespace) roll(gateway string) {
	n.t.Helper()
	n.awaitObserved(gateway)
	revision := n.get("statefulset " + gateway).at("status.updateRevision")
	replacedPods := ""
	for i := 2; i >= 0; i-- {
		pod := fmt.Sprint(gateway, "-", i)
		replacedPods = pod + " " + replacedPods
		n.awaitNames("pods -l controller-revision-hash="+revision.String(), replacedPods)
		n.setReady(true, pod)
	}
	n.awaitReady(gateway, 3)
}

// eviction is a script that evicts a pod, as a drain does.
func (n namespace) eviction(pod string) string {
	body := `{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"` + pod + `"}}`
	return fmt.Sprintf("echo '%s' | kubectl create --raw /api/v1/namespaces/%s/pods/%s/eviction -f -", body, n.name, pod)
}

// provision binds the claims to volumes that can grow, as a storage driver would.
func (n namespace) provision() {
	n.t.Helper()
	var volumes bytes.Buffer
	for _, claim := range n.get("pvc").at("items").items() {
		fmt.Fprintf(&volumes, `---
apiVersion: v1
kind: PersistentVolume
metadata: {name: %[1]s-%[2]s}
spec:
  claimRef: {namespace: %[1]s, name: %[2]s}
  storageClassName: %[3]s
  accessModes: %[4]s
  capacity: {storage: %[5]s}
  csi: {driver: disks.test, volumeHandle: %[1]s-%[2]s}
`, n.name, claim.at("metadata.name"), claim.at("spec.storageClassName"), claim.at("spec.accessModes"), claim.at("spec.resources.requests.storage"))
	}
	n.create(volumes.String())
	n.run("kubectl wait pvc --all --for=jsonpath='{.status.phase}'=Bound --timeout=3m")
}

// addMachine registers a machine that has no address and no kubelet.
func (n namespace) addMachine(name string, cores int, label string) {
	n.t.Helper()
	n.create(fmt.Sprintf(`
apiVersion: v1
kind: Node
metadata: {name: %[1]s, labels: {kubernetes.io/hostname: %[1]s}}
status: {allocatable: {cpu: %[2]d, memory: %[2]dGi, pods: 100}}
`, name, cores))
	n.run("kubectl label node " + name + " " + label)
}

// validate runs `forebay validate` on the files that a kubelet would give a pod.
func (n namespace) validate(name string) {
	n.t.Helper()
	secrets := map[string]map[string]string{}
	for _, secret := range n.get("secrets").at("items").items() {
		secrets[secret.at("metadata.name").String()] = secretFiles(n.t, secret)
	}
	d := deployment{pod: n.get("pod " + name)}
	d.container = d.pod.at("spec.containers").named("forebay")
	configMap := n.get("configmap " + d.pod.at("spec.volumes").named("config").at("configMap.name").String())
	d.kinds = map[string]object{"ConfigMap": configMap}
	d.config = configMap.at("data").value.(map[string]any)["forebay.toml"].(string)
	validateAs(n.t, d, name, secrets)
}

func secretFiles(t *testing.T, secret object) map[string]string {
	t.Helper()
	files := map[string]string{}
	for key, encoded := range secret.at("data").value.(map[string]any) {
		content, err := base64.StdEncoding.DecodeString(encoded.(string))
		must(t, err)
		files[key] = string(content)
	}
	return files
}

func validateAs(t *testing.T, d deployment, name string, secrets map[string]map[string]string) {
	t.Helper()
	p := pod{deployment: d, name: name, dir: t.TempDir(), socket: systemdtest.Listen(t)}
	p.mount(t, d.config, secrets)
	succeed(t, p.command(t, secrets, "validate -c /etc/forebay/forebay.toml"))
}

// newControlPlane starts a control plane whose default storage class allows expansion.
func newControlPlane(t *testing.T, controllerArgs ...string) *testserver.ControlPlane {
	t.Helper()
	plane := testserver.Kubernetes(t, append(controllerArgs, "--pvclaimbinder-sync-period=1s")...)
	namespace{t: t, dir: t.TempDir(), env: plane.Environment("default")}.create(`
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: disks
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: disks.test
allowVolumeExpansion: true
`)
	return plane
}
