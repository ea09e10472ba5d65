package realkafka

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

var (
	pomVersion  = regexp.MustCompile(`<kafka.version>(.*)</kafka.version>`)
	startedLine = regexp.MustCompile(`Kafka Server started|\[KafkaServer id=\d+\] started`)
)

// Version returns the release of Kafka that the tests run: FOREBAY_KAFKA, such as "3.9.2", or else
// that of pom.xml. Releases before 3.3 run with ZooKeeper. Those have no SCRAM user, and a killed
// node cannot start again until its session has expired.
func Version() string {
	return cmp.Or(os.Getenv("FOREBAY_KAFKA"), string(pomVersion.FindSubmatch(pom)[1]))
}

// Before reports whether [Version] is older than major.minor.
func Before(major, minor int) bool {
	is := make([]int, 2)
	_, _ = fmt.Sscanf(Version(), "%d.%d", &is[0], &is[1]) // Maven refuses what is no version
	return slices.Compare(is, []int{major, minor}) < 0
}

func usesZooKeeper() bool { return Before(3, 3) }

// fetchVersion fetches the jars of [Version]. It leaves out the older releases' own bindings for
// logging, so that all releases log alike.
func fetchVersion() (string, error) {
	logging := log4j
	if usesZooKeeper() {
		logging = bytes.ReplaceAll(log4j, []byte("KafkaRaftServer"), []byte("KafkaServer"))
	}
	wanted := pomVersion.ReplaceAllLiteral(pom, []byte("<kafka.version>"+Version()+"</kafka.version>"))
	return Fetch("kafka", wanted, logging, "-DexcludeArtifactIds=slf4j-reload4j,slf4j-log4j12")
}

// toolClass returns the name that a tool of Kafka 4 has in [Version].
func toolClass(class string) string {
	if class == "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand" && Before(3, 8) {
		return "kafka.admin.ConsumerGroupCommand"
	}
	return class
}

// Authorizer returns the properties that make a broker enforce ACLs. Clients that do not log in
// may do everything.
func Authorizer() []string {
	class := "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	if usesZooKeeper() {
		class = "kafka.security.authorizer.AclAuthorizer"
	}
	return []string{"authorizer.class.name=" + class, "super.users=User:ANONYMOUS"}
}

// zooKeeperPort is the port that the first controller has under KRaft.
func (c *Cluster) zooKeeperPort() int { return c.ports[1] }

func (c *Cluster) startZooKeeper() {
	c.tb.Helper()
	base := filepath.Join(c.dir, "zookeeper")
	text := fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\nadmin.enableServer=false\n", base, c.zooKeeperPort())
	if err := os.WriteFile(base+".properties", []byte(text), 0o644); err != nil {
		c.tb.Fatal(err)
	}
	c.tb.Cleanup(c.launch("org.apache.zookeeper.server.ZooKeeperServerMain", base+".properties", base+".log").Kill)
}
