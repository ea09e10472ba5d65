package recoverytest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"forebay/internal/test/fakekafka"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/subprocess"
	"forebay/internal/test/testserver"
)

func TestMain(m *testing.M) {
	subprocess.Init()
	// A seed mostly waits for timers. The command line is parsed later, so it still wins.
	if err := flag.Set("test.parallel", "4"); err != nil {
		panic(err)
	}
	m.Run()
}

// servers is what a seed runs on.
type servers struct {
	program  string
	brokers  []string
	database database
	nodes    int
	// compact runs the log cleaner.
	compact func()
}

func TestRecovery(t *testing.T) {
	program := buildProgram(t)
	eachSeed(t, 4, func(t *testing.T, _ int) servers {
		kafka, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
		must(t, err)
		t.Cleanup(kafka.Close)
		fakekafka.LimitRebalances(kafka, 5*time.Second)
		return servers{program: program, brokers: kafka.ListenAddrs(), database: newSQLite(t), nodes: 1, compact: kafka.Compact}
	})
}

func TestRecoveryOnRealServers(t *testing.T) {
	postgres, mysql := testserver.Postgres(t, testserver.Options{}), testserver.MySQL(t, testserver.Options{})
	kafka := realkafka.Start(t, realkafka.Options{Set: []string{"auto.create.topics.enable=false"}})
	program := buildProgram(t)
	eachSeed(t, 2, func(t *testing.T, seed int) servers {
		// A real broker never compacts the active segment, so only the policy changes.
		s, name := servers{program: program, brokers: kafka.Brokers(), nodes: 3, compact: func() {}}, fmt.Sprint("seed", seed)
		if seed%2 == 0 {
			s.database = newDatabase(t, "mysql", "mysql", "root@tcp("+mysql.Addr+")/", name)
		} else {
			s.database = newDatabase(t, "postgres", "pgx", "postgres://postgres@"+postgres.Addr+"/", name)
		}
		return s
	})
}

func eachSeed(t *testing.T, seeds int, start func(*testing.T, int) servers) {
	t.Helper()
	first := setting("FOREBAY_FIRST_SEED", 1)
	for seed := first; seed < first+setting("FOREBAY_SEEDS", seeds); seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			newStory(t, seed, start(t, seed)).run()
		})
	}
}

func setting(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}

func buildProgram(t *testing.T) string {
	t.Helper()
	dir := os.Getenv("FOREBAY_TEST_BIN")
	if dir == "" {
		dir = t.TempDir()
		if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", dir, "forebay/cmd/forebay").CombinedOutput(); err != nil {
			t.Fatalf("building the program: %v\n%s", err, out)
		}
	}
	return filepath.Join(dir, "forebay")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
