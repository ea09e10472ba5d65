package testserver

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/base/loopback"
	"forebay/internal/test/subprocess"
)

// RequireKubernetes is the environment variable that asks, beside [Require], for the tests with a
// control plane or with Helm.
const RequireKubernetes = "FOREBAY_KUBERNETES"

// controllers are those that act on Forebay's objects. None of them asks a machine or a cloud.
var controllers = []string{
	"statefulset", "job", "disruption", "serviceaccount", "garbagecollector", "persistentvolume-binder", "pvc-protection",
}

// ServiceRange contains the addresses of the Services.
const ServiceRange = "10.96.0.0/24"

// ControlPlane is etcd, the API server and the controller manager of Kubernetes. Unless a test adds a
// kubelet, no pod runs, and the test sets the status of pods itself.
type ControlPlane struct {
	tb    testing.TB
	tools string
	api   *Server
	token string
}

// KubernetesTools returns the folder of kubectl and helm. It skips the test unless they were asked for.
func KubernetesTools(tb testing.TB) string {
	tb.Helper()
	if os.Getenv(RequireKubernetes) == "" {
		tb.Skip("skipped: needs Kubernetes and Helm; run .ci/run kubernetes")
	}
	return installedBy(tb, "kubernetes", "kubernetes/control-plane/bin")
}

// Kubernetes starts a control plane. Its controller manager gets the further arguments.
func Kubernetes(tb testing.TB, controllerArgs ...string) *ControlPlane {
	tb.Helper()
	return KubernetesAt(tb, "127.0.0.1", controllerArgs...)
}

// KubernetesAt is [Kubernetes] with the API server on an address of the test's own network namespace.
func KubernetesAt(tb testing.TB, host string, controllerArgs ...string) *ControlPlane {
	tb.Helper()
	c := &ControlPlane{tb: tb, tools: KubernetesTools(tb), token: rand.Text()}
	c.startAPI(host, c.startEtcd())
	args := []string{"--flex-volume-plugin-dir=flex", "--controllers=" + strings.Join(controllers, ",")}
	c.startClient("kube-controller-manager", append(args, controllerArgs...)...)
	return c
}

// StartScheduler starts the scheduler. A pod that it has placed on a machine stays after its
// deletion, because no kubelet confirms the end.
func (c *ControlPlane) StartScheduler() {
	c.tb.Helper()
	c.startClient("kube-scheduler")
}

// Environment returns all variables for kubectl and helm to work in a namespace of this control
// plane. They find no other cluster, and none of the user's settings.
func (c *ControlPlane) Environment(namespace string) []string {
	c.tb.Helper()
	home := c.tb.TempDir()
	config := filepath.Join(home, "kubeconfig")
	check(c.tb, os.WriteFile(config, c.kubeconfig(namespace), 0o600))
	return []string{"PATH=" + c.tools + ":" + os.Getenv("PATH"), "HOME=" + home, "KUBECONFIG=" + config}
}

func (c *ControlPlane) kubeconfig(namespace string) []byte {
	return fmt.Appendf(nil, `apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://%s", certificate-authority: %q}}]
users: [{name: test, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: test, namespace: %q}}]
current-context: test
`, c.api.Addr, filepath.Join(c.api.Dir, "apiserver.crt"), c.token, namespace)
}

func (c *ControlPlane) startEtcd() (url string) {
	c.tb.Helper()
	s := newServer(c.tb, Options{})
	peer, err := loopback.Free(s.Addr)
	check(c.tb, err)
	url, peer = "http://"+s.Addr, "http://"+peer
	s.command = []string{
		filepath.Join(c.tools, "etcd"), "--data-dir=data", "--listen-client-urls=" + url, "--advertise-client-urls=" + url,
		"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer, "--initial-cluster=default=" + peer,
	}
	s.ready = func(ctx context.Context) error { return answersOK(ctx, url+"/health") }
	s.Boot()
	return url
}

func (c *ControlPlane) startAPI(host, etcd string) {
	c.tb.Helper()
	s := newServer(c.tb, Options{})
	s.Addr = net.JoinHostPort(host, s.port())
	c.api = s
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	check(c.tb, err)
	s.give("accounts.key", pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
	s.give("tokens.csv", []byte(c.token+",test,test,system:masters\n"))
	s.command = []string{
		filepath.Join(c.tools, "kube-apiserver"), "--etcd-servers=" + etcd, "--cert-dir=" + s.Dir,
		"--bind-address=" + host, "--advertise-address=" + host, "--secure-port=" + s.port(),
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=" + ServiceRange, "--kubelet-preferred-address-types=InternalIP",
		"--token-auth-file=tokens.csv", "--authorization-mode=RBAC", "--service-account-issuer=https://" + s.Addr,
		"--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
		// This would keep pods off the machines of a test, because no kubelet reports them ready.
		"--disable-admission-plugins=TaintNodesByCondition",
	}
	environment := c.Environment("default")
	s.ready = func(ctx context.Context) error {
		ask := exec.CommandContext(ctx, filepath.Join(c.tools, "kubectl"), "get", "--raw=/readyz")
		ask.Env = environment
		return subprocess.Run(ask)
	}
	s.Boot()
}

// startClient starts a part that only talks to the API server. It has no port that could tell its
// readiness, so tests await what it does.
func (c *ControlPlane) startClient(program string, args ...string) {
	c.tb.Helper()
	s := newServer(c.tb, Options{})
	s.give("kubeconfig", c.kubeconfig("default"))
	s.command = []string{filepath.Join(c.tools, program), "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false"}
	s.command = append(s.command, args...)
	s.start()
	c.tb.Cleanup(func() {
		if !s.running() {
			c.tb.Errorf("%s has ended:\n%s", program, s.Log())
		}
	})
}

// give writes a file into the server's directory that only the server's user can read.
func (s *Server) give(name string, content []byte) {
	s.tb.Helper()
	path := filepath.Join(s.Dir, name)
	check(s.tb, os.WriteFile(path, content, 0o600))
	if os.Geteuid() == 0 {
		check(s.tb, os.Chown(path, nobody, nobody))
	}
}
