package whole

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// forebay is this program. The zero value is one node with one sink.
type forebay struct {
	nodes        int    // cluster nodes on this machine
	sinks        int    // each gets all records
	byTopic      bool   // in place of sinks, each topic has a sink of its own
	binary       string // "" for the job's
	interval     time.Duration
	jsonl        bool // write JSON lines with topic, offset and so on, not the values alone
	uncompressed bool
	memory       int // node.memory in MiB, 0 for the default
}

// node is a cluster node.
type node struct{ ID, Address string }

// batchInterval is by default the same as that of Spark's batches.
func (f forebay) batchInterval() time.Duration { return cmp.Or(f.interval, time.Second) }

func (f forebay) plan(j job) (*plan, error) {
	interval := f.batchInterval()
	p := &plan{interval: interval}
	var topics []string
	if f.byTopic {
		topics = j.names(j.Topic)
	}
	outs := make([]string, max(1, f.sinks, len(topics)))
	for i := range outs {
		name := fmt.Sprintf("out%d", i)
		outs[i] = filepath.Join(j.Dir, name)
		p.files = append(p.files, name+"/batch-*")
	}
	if f.byTopic {
		p.files = []string{"out*/batch-*"}
	}
	p.bytes = int64(len(p.files)) * j.lines()
	format := "raw"
	if f.jsonl {
		format, p.bytes = "jsonl", 0
	}
	nodes := max(1, f.nodes)
	var cluster []node
	for i := range nodes {
		cluster = append(cluster, node{fmt.Sprintf("n%d", i+1), j.address(i)})
	}
	for i, n := range cluster {
		own := j
		own.Dir = filepath.Join(j.Dir, n.ID)
		if err := os.Mkdir(own.Dir, 0o755); err != nil {
			return nil, err
		}
		settings := struct {
			job
			ID, HTTP, Format string
			Outs, Topics     []string
			Interval         time.Duration
			Uncompressed     bool
			Memory           int
			Peers            []node
		}{job: own, ID: n.ID, HTTP: j.address(nodes + i), Format: format, Outs: outs, Topics: topics, Interval: interval, Uncompressed: f.uncompressed, Memory: f.memory}
		if nodes > 1 {
			settings.Peers = cluster
		}
		path, err := configure(own.Dir, "forebay/forebay.toml", settings)
		if err != nil {
			return nil, err
		}
		p.commands = append(p.commands, exec.Command(cmp.Or(f.binary, j.Forebay), "run", "-c", path))
	}
	return p, nil
}

// address returns the job's i-th address.
func (j job) address(i int) string { return fmt.Sprintf("127.0.0.1:%d", j.Ports[i]) }
