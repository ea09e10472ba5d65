package opstest_test

import (
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// These addresses exist only in the test's network namespace, whose only link leads to the virtual machine.
const (
	hostAddress  = "10.77.0.1"
	guestAddress = "10.77.0.2"
	podRange     = "10.78.0.0/24"
	tapDevice    = "tap0"
)

// vmPatience bounds a wait for the emulated machine.
const vmPatience = 10 * time.Minute

func needVM(t *testing.T) {
	t.Helper()
	if os.Getenv("FOREBAY_TRY_VM") == "" {
		t.Skip("SKIPPED: `make try-vm` runs this, because it needs root and a virtual machine")
	}
}

// TestPrepareVM fills the caches that TestVM cannot fill without a network.
func TestPrepareVM(t *testing.T) {
	needVM(t)
	lastPackages(t)
	realkafka.Start(t, realkafka.Options{})
}

// TestVM follows the manual in a virtual machine with systemd, Docker and a kubelet. Kafka, PostgreSQL
// and the control plane run beside the machine, at native speed.
func TestVM(t *testing.T) {
	needVM(t)
	createNetwork(t)
	t.Run("Package", thePackageSurvivesFailures)
	t.Run("PackageUpgrade", thePackageIsUpgraded)
	t.Run("Docker", theImageRunsUnderDocker)
	t.Run("Kubernetes", func(t *testing.T) {
		c := newVMCluster(t)
		t.Run("Chart", c.theChartSurvivesFailures)
		t.Run("Manifests", c.theManifestsStart)
	})
}

func createNetwork(t *testing.T) {
	links, err := net.Interfaces()
	must(t, err)
	for _, link := range links {
		if link.Flags&net.FlagUp != 0 {
			t.Fatalf("refusing to run outside a new network namespace: %s is up", link.Name)
		}
	}
	run(t, "sh", "-ec", fmt.Sprintf(`ip link set lo up
		ip tuntap add %[1]s mode tap
		ip address add %[2]s/24 dev %[1]s
		ip link set %[1]s up
		ip route add %[4]s via %[3]s
		ip route add %[5]s via %[3]s`, tapDevice, hostAddress, guestAddress, podRange, testserver.ServiceRange))
}

// step runs one step of a part, and logs its duration. A failure ends the part.
func step(t *testing.T, name string, do func()) {
	t.Helper()
	t.Log("==", name)
	began := time.Now()
	do()
	if t.Failed() {
		t.FailNow()
	}
	t.Logf("== %s: %.0f s", name, time.Since(began).Seconds())
}

// eventually waits until try succeeds. It tries only once a second, to leave the CPU to the machine.
func eventually(t *testing.T, what string, try func() error) {
	t.Helper()
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	var err error
	await.Within(t, what, vmPatience, func() bool {
		err = try()
		if err != nil {
			<-ticker.C
		}
		return err == nil
	}, func() string { return err.Error() })
}
