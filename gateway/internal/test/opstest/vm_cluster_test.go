package opstest_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/test/subprocess"
	"forebay/internal/test/testserver"
)

const registry = hostAddress + ":5000"

// clusterSlowdown is the factor by which the machine's clock is slowed. In real time, three nodes and a
// kubelet can need more than two emulated cores, and then their probes and handshakes time out.
func clusterSlowdown() int {
	if os.Getenv("FOREBAY_REAL_TIME") != "" {
		return realTime
	}
	return 3
}

// emulationSettings make Go programs cheaper to emulate: they cause fewer switches between threads, and
// use the cheapest key exchange.
var emulationSettings = []string{"GOMAXPROCS=1", "GOGC=400", "GODEBUG=asyncpreemptoff=1,tlsmlkem=0,tlsdemote256ecc=0"}

// vmCluster is a Kubernetes cluster whose only machine is the virtual one.
type vmCluster struct {
	*machine
	plane *testserver.ControlPlane
	admin namespace
}

func newVMCluster(t *testing.T) vmCluster {
	c := vmCluster{machine: newMachine(t, clusterSlowdown())}
	// The controllers of nodes are left out, so a machine that is busy is never declared dead.
	c.plane = testserver.KubernetesAt(t, hostAddress, "--controllers=endpoint,endpointslice,namespace,root-ca-certificate-publisher-controller")
	c.plane.StartScheduler()
	c.admin = namespace{t: t, dir: t.TempDir(), env: c.plane.Environment("default"), packaged: c.unpackProgram()}
	c.admin.run("kubectl config view --raw --flatten >kubeconfig")
	step(t, "publish the images", c.startRegistry)
	step(t, "join the machine", func() {
		c.startDNS()
		c.startKubelet()
		c.createVolumes()
	})
	return c
}

func (c vmCluster) unpackProgram() string {
	run(c.t, "tar", "-xzf", newPackages(c.t).archive("tar.gz"), "--strip-components=1", "-C", c.dir)
	return filepath.Join(c.dir, "bin", "forebay")
}

// serve starts a server beside the machine, with a configuration file as its last argument.
func (c vmCluster) serve(config string, words ...string) {
	path := filepath.Join(c.t.TempDir(), "config")
	write(c.t, path, config)
	subprocess.ForTest(c.t, exec.Command(words[0], append(words[1:], path)...))
}

// pauseImage builds the image with which each pod begins. It only keeps the pod's namespaces open.
const pauseImage = `cp "$1" sleep; tar -cf layer.tar sleep
printf '{"os":"linux","architecture":"amd64","config":{"User":"65535","Entrypoint":["/sleep","1d"]},
	"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' "$(sha256sum <layer.tar | cut -c1-64)" >config.json
echo '[{"Config":"config.json","Layers":["layer.tar"]}]' >manifest.json
tar -cf image.tar manifest.json config.json layer.tar
skopeo copy --dest-tls-verify=false docker-archive:image.tar "docker://$2/pause:1"`

func (c vmCluster) startRegistry() {
	t := c.t
	c.serve(fmt.Sprintf("version: 0.1\nstorage: {filesystem: {rootdirectory: %q}}\nhttp: {addr: %q}\n", t.TempDir(), registry), "docker-registry", "serve")
	eventually(t, "the registry", func() error {
		return subprocess.Run(command(t, "env", "-C", t.TempDir(), "sh", "-ec", pauseImage, "sh", testserver.Installed("vm", "busybox"), registry))
	})
	publish := fromPage(t, "../docs/reference/installing.md", "sh", "skopeo copy")
	for _, p := range []packages{lastPackages(t), newPackages(t)} {
		c.admin.run(replaced(t, publish, "copy", "copy --dest-tls-verify=false",
			"FILE", p.archive("image.tar"), "REGISTRY", registry, newPackages(t).version, p.version))
	}
}

// startDNS forwards no query, so names outside the cluster do not exist.
func (c vmCluster) startDNS() {
	c.serve(fmt.Sprintf(`. {
	bind %[1]s
	kubernetes cluster.local {
		kubeconfig %[2]s
		ttl %[3]d
	}
	template ANY ANY . {
		match ^[^.]+\.([^.]+\.)?$
		rcode NXDOMAIN
		fallthrough
	}
	cache %[3]d
}
`, hostAddress, c.admin.dir+"/kubeconfig", dnsSeconds*clusterSlowdown()), testserver.Installed("vm", "tools", "bin", "coredns"), "-conf")
}

// machineFiles configure the machine. HOST, PODS, SERVICES and REGISTRY stand for the addresses.
var machineFiles = map[string]string{
	"/etc/containerd/config.toml": `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "REGISTRY/pause:1"
cni = { bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d" }
registry.mirrors."REGISTRY".endpoint = ["http://REGISTRY"]
`,
	// host-local assigns the addresses in turn, so a pod that is replaced gets a new one.
	"/etc/cni/net.d/10-pods.conflist": `{"cniVersion": "1.0.0", "name": "pods", "plugins": [{
	"type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true,
	"ipam": {"type": "host-local", "subnet": "PODS", "routes": [{"dst": "HOST/32"}, {"dst": "SERVICES"}]}}]}
`,
	"/etc/kubernetes/kubelet.yaml": `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
clusterDNS: [HOST]
clusterDomain: cluster.local
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
# The remaining settings spare the emulated CPU.
cgroupsPerQOS: false
enforceNodeAllocatable: []
runtimeRequestTimeout: 10m
volumeStatsAggPeriod: -1s
localStorageCapacityIsolation: false
nodeStatusUpdateFrequency: 30s
nodeLeaseDurationSeconds: 120
containerLogMonitorInterval: 10m
fileCheckFrequency: 10m
`,
}

func (c vmCluster) startKubelet() {
	addresses := strings.NewReplacer("HOST", hostAddress, "PODS", podRange, "SERVICES", testserver.ServiceRange, "REGISTRY", registry)
	for path, text := range machineFiles {
		c.write(path, addresses.Replace(text))
	}
	c.write("/etc/kubernetes/kubeconfig", read(c.t, c.admin.dir+"/kubeconfig"))
	c.root(`modprobe -a overlay br_netfilter nf_conntrack; sysctl -q net.ipv4.ip_forward=1
		systemctl set-environment ` + strings.Join(emulationSettings, " ") + `; systemctl start containerd
		systemd-run -u kubelet kubelet --kubeconfig /etc/kubernetes/kubeconfig --config /etc/kubernetes/kubelet.yaml \
			--housekeeping-interval 60s --node-ip ` + guestAddress + `
		systemd-run -u kube-proxy kube-proxy --kubeconfig /etc/kubernetes/kubeconfig --iptables-sync-period 5m --cluster-cidr ` + podRange)
	c.admin.run("kubectl wait node vm --for=create --timeout=10m; kubectl wait node vm --for=condition=Ready --timeout=10m")
}

// createVolumes offers directories of the machine as volumes. Each is used for only one claim.
func (c vmCluster) createVolumes() {
	documents := `apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
`
	const volumes = 9 // two shared ones, two sets of three logs, and the replacement for a lost log
	for i := range volumes {
		documents += fmt.Sprintf(`---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume-%[1]d}
spec:
  storageClassName: local
  accessModes: [ReadWriteOnce, ReadWriteMany]
  capacity: {storage: 100Gi}
  local: {path: /srv/volume-%[1]d}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [vm]}]}]}}
`, i)
	}
	c.root(fmt.Sprintf("mkdir /srv/volume-{0..%d}", volumes-1))
	c.admin.create(documents)
}
