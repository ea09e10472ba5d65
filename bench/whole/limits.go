package whole

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/IBM/sarama"

	"forebay/internal/base/system"
)

// bare is the upper bound for Forebay: its Kafka client alone, discarding all records. It runs as
// a second process of the test binary: see TestMain.
type bare struct{}

const (
	bareEnv = "FOREBAY_PEERS_BARE"
	// bareDone is written to the consumer's file after the last record.
	bareDone = "all\n"
)

func (bare) plan(j job) (*plan, error) {
	out := filepath.Join(j.Dir, "out")
	if err := os.Mkdir(out, 0o755); err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self, j.Brokers, strings.Join(j.names(j.Topic), ","), j.Group, strconv.Itoa(j.records), filepath.Join(out, "done"),
		strconv.Itoa(j.partitions*max(1, j.topics)))
	cmd.Env = append(os.Environ(), bareEnv+"=1")
	return &plan{
		commands: []*exec.Cmd{cmd}, files: []string{"out/done"}, bytes: int64(len(bareDone)),
		discards: true,
	}, nil
}

// consumeBare is the bare consumer's process. It reads the records as the only member of a group,
// writes bareDone to file, and runs until it is killed.
func consumeBare(broker, topics, group, records, file, partitions string) error {
	count, err := strconv.Atoi(partitions)
	if err != nil {
		return err
	}
	want, err := strconv.ParseInt(records, 10, 64)
	if err != nil {
		return err
	}
	conf := sarama.NewConfig()
	conf.Version = sarama.V2_8_0_0
	conf.Consumer.Offsets.Initial = sarama.OffsetOldest
	conf.Consumer.Offsets.AutoCommit.Enable = false
	// These are Forebay's bounds for one partition and for one response, at its default memory.
	conf.Consumer.Fetch.Default = int32(min(4<<20, max(1<<20, 8<<20/count)))
	conf.Consumer.Fetch.MaxBytes = 16 << 20
	member, err := sarama.NewConsumerGroup([]string{broker}, group, conf)
	if err != nil {
		return err
	}
	handler := &discarder{want: want, file: file}
	for {
		if err := errors.Join(member.Consume(context.Background(), strings.Split(topics, ","), handler),
			handler.failed); err != nil {
			return err
		}
	}
}

// discarder is a sarama handler that counts records and keeps none.
type discarder struct {
	want   int64
	file   string
	had    atomic.Int64
	failed error
}

func (*discarder) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*discarder) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (t *discarder) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	const step = 1000 // so that claims do not contend for the counter at every record
	had := int64(0)
	for message := range claim.Messages() {
		had++
		if had < step && message.Offset+1 < claim.HighWaterMarkOffset() {
			continue
		}
		if t.had.Add(had) >= t.want {
			t.failed = os.WriteFile(t.file, []byte(bareDone), 0o644)
		}
		had = 0
	}
	return nil
}

// diskBytes is how much rawDisk writes.
const diskBytes = 512 << 20

// rawDisk measures appends of 1 MiB with an fdatasync after each, in MiB/s.
func rawDisk(dir string) (float64, error) {
	f, err := os.Create(filepath.Join(dir, "raw"))
	if err != nil {
		return 0, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	chunk := make([]byte, 1<<20)
	for i := range chunk {
		chunk[i] = byte(i * i >> 8)
	}
	syscall.Sync()
	start := time.Now()
	for range diskBytes / len(chunk) {
		if _, err := f.Write(chunk); err != nil {
			return 0, err
		}
		if err := system.SyncData(f); err != nil {
			return 0, err
		}
	}
	return diskBytes / (1 << 20) / time.Since(start).Seconds(), nil
}
