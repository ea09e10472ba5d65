package e2e_test

import (
	"os/exec"
	"testing"
	"time"
)

// The last release makes the destinations in PostgreSQL, MySQL, Kafka and MinIO. It then takes
// turns with this version, under load, and each is killed. So each continues at marks that the
// other has written. At the end each store holds every record once.
func TestStoresOfTheLastRelease(t *testing.T) {
	sharedKafka(t)
	old := releases[len(releases)-1].program(t)
	older := func(cmd *exec.Cmd) { cmd.Path = old }
	stores := []store{postgresStore(t), mysqlStore(t), kafkaStore(t), s3Store(t)}
	c := newCluster(t, 183, clusterOptions{settings: func(s *settings) {
		s.batch = `interval = "500ms"`
		for _, st := range stores {
			s.sinks += "\n" + st.sinks
		}
	}})
	random := newRandom(t)
	// One node stays old until the last turn, because there is no way back after that.
	for turn, upgraded := range []int{0, nodes - 1, 0, nodes} {
		for i, n := range c.nodes {
			if turn > 0 {
				n.kill9()
			}
			if n.prepare = older; i < upgraded {
				n.prepare = nil
			}
		}
		c.up()
		c.awaitBalanced(time.Minute)
		if turn == 0 {
			c.loadOf(300, pageView)
		}
		for _, st := range stores {
			c.sinksGoOn()
			c.awaitDelivery(st.name, random)
		}
	}
	c.stopLoad()
	c.delivered(2 * time.Minute)
	c.sinksGoOn()
	c.finish()
	for _, st := range stores {
		st.holds(t, c.sorted())
	}
}
