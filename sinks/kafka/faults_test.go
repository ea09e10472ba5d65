package kafka

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// behindProxy returns an open sink on a new topic. The broker advertises its own address, so the
// sink's dialer is redirected.
func (c *cluster) behindProxy(t *testing.T) (*Sink, *testserver.Proxy, string) {
	topic := c.makeTopic(t, newName(), 1)
	proxy, s := testserver.NewProxy(t, c.brokers[0]), made(t, c.settings(topic))
	s.dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, proxy.Addr)
	}
	return opened(t, s), proxy, topic
}

// begins tells whether bytes are the start of a request of the sink.
func begins(sent []byte, key kmsg.Key) bool {
	return len(sent) > 14 && binary.BigEndian.Uint16(sent[4:]) == uint16(key) && bytes.HasPrefix(sent[14:], []byte("forebay"))
}

// requests counts the sink's requests with the given key in sent. A busy proxy reads several
// requests at once.
func requests(sent []byte, key kmsg.Key) (n int64) {
	for i := range sent {
		if begins(sent[i:], key) {
			n++
		}
	}
	return n
}

// large returns records that fill several requests.
func large(first int64, n int) []record.Record {
	recs := sinktest.Records(first, n)
	for i := range recs {
		recs[i].Value = append(recs[i].Value, bytes.Repeat([]byte{'x'}, 4000)...)
	}
	return recs
}

// inTheMiddle runs do once, while the batch is read.
func inTheMiddle(b record.Batch, after int, do func(ctx context.Context)) record.Batch {
	whole, n := b.Read, 0
	b.Read = func(ctx context.Context, fn func(*record.Record) error) error {
		return whole(ctx, func(r *record.Record) error {
			n++
			if n == after {
				do(ctx)
			}
			return fn(r)
		})
	}
	return b
}

func TestRefusedConnections(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		topic, one := c.makeTopic(t, newName(), 1), sinktest.Records(0, 5)
		proxy, s := testserver.NewProxy(t, c.brokers[0]), made(t, c.settings(topic))
		var down atomic.Pointer[context.CancelFunc]
		s.dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			if giveUp := down.Load(); giveUp != nil {
				time.AfterFunc(100*time.Millisecond, *giveUp) // the library retries for seconds
				return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
			}
			return new(net.Dialer).DialContext(ctx, network, proxy.Addr)
		}
		whileDown := func(call func(ctx context.Context) error) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			down.Store(&cancel)
			proxy.CutAll()
			temporary(t, call(ctx))
			down.Store(nil)
		}
		whileDown(func(ctx context.Context) error { return s.Open(ctx, sinktest.Identity(1, 1)) })
		opened(t, s)
		whileDown(s.Watch)
		whileDown(func(ctx context.Context) error { return s.Deliver(ctx, sinktest.NewBatch(1, 1, one), sinktest.Accept) })
		deliver(t, s, 1, one)
		c.holds(t, topic, one)
	})
}

func TestTimeOutAfterTheCommitTookEffect(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		s, proxy, topic := c.behindProxy(t)
		one, two := sinktest.Records(0, 5), sinktest.Records(5, 5)
		proxy.Judge(func(_ context.Context, sent []byte) testserver.Verdict {
			if begins(sent, kmsg.EndTxn) {
				return testserver.LoseAnswers
			}
			return testserver.Pass
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		done := make(chan error, 1)
		go func() { done <- s.Deliver(ctx, sinktest.NewBatch(1, 1, one), sinktest.Accept) }()
		retried(t, "the commit", func() error {
			if len(c.committed(t, topic)) == 0 {
				return errors.New("nothing is visible")
			}
			return nil
		})
		cancel()
		proxy.CutAll() // the abort would wait on the silent connection
		temporary(t, <-done)
		proxy.Judge(nil)
		check(t, s.Deliver(t.Context(), sinktest.NewBatch(1, 1, one), func(context.Context, []record.Refusal) error {
			return errors.New("the batch was written again")
		}))
		deliver(t, s, 2, two)
		c.holds(t, topic, one, two)
	})
}

func TestConnectionCutInMidBatch(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		s, proxy, topic := c.behindProxy(t)
		var want [][]record.Record
		for i, key := range []kmsg.Key{kmsg.AddPartitionsToTxn, kmsg.Produce, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn} {
			var seen atomic.Int64
			nth := int64(1)
			if key == kmsg.Produce {
				nth = 2
			}
			proxy.Judge(func(_ context.Context, sent []byte) testserver.Verdict {
				if n := requests(sent, key); seen.Load() < nth && seen.Add(n) >= nth {
					return testserver.Cut
				}
				return testserver.Pass
			})
			want = append(want, large(int64(i)*1000, 700))
			deliverWithRetries(t, s, sinktest.NewBatch(1, uint64(i+1), want[i]))
			if seen.Load() < nth {
				t.Fatalf("no %s was cut", key.Name())
			}
		}
		c.awaitNoTransaction(t, topic)
		c.holds(t, topic, want...)
	})
}

func TestADeposedLeaderWritesLate(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		for _, key := range []kmsg.Key{kmsg.Produce, kmsg.TxnOffsetCommit, kmsg.EndTxn} {
			t.Run(key.Name(), func(t *testing.T) {
				old, proxy, topic := c.behindProxy(t)
				one, two := sinktest.Records(0, 5), sinktest.Records(5, 5)
				held, release, done := make(chan struct{}), make(chan struct{}), make(chan error, 1)
				hold := sync.OnceFunc(func() { close(held) })
				proxy.Judge(func(ctx context.Context, sent []byte) testserver.Verdict {
					if begins(sent, key) {
						hold()
						select {
						case <-release:
						case <-ctx.Done():
						}
					}
					return testserver.Pass
				})
				go func() { done <- old.Deliver(t.Context(), sinktest.NewBatch(1, 1, one), sinktest.Accept) }()
				<-held
				young := made(t, c.settings(topic))
				check(t, young.Open(t.Context(), sinktest.Identity(2, 1)))
				// The late request arrives while the successor's transaction is open.
				check(t, young.Deliver(t.Context(), sinktest.NewBatch(2, 1, one[1:]), func(context.Context, []record.Refusal) error {
					close(release)
					if err := <-done; !errors.Is(err, sinks.ErrFenced) || !sinks.IsPermanent(err) {
						t.Errorf("the deposed leader got %v, want to be fenced", err)
					}
					c.holds(t, topic)
					return nil
				}))
				deliver(t, young, 2, two)
				c.holds(t, topic, one[1:], two)
			})
		}
	})
}

// A commit hangs in the network, and the library's retry succeeds. The first copy arrives during
// the next batch. It must not commit that batch's records without their mark.
func TestALateCopyOfACommit(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		s, proxy, topic := c.behindProxy(t)
		one, two := sinktest.Records(0, 5), sinktest.Records(5, 5)
		var late atomic.Pointer[[]byte]
		proxy.Judge(func(_ context.Context, sent []byte) testserver.Verdict {
			if request := bytes.Clone(sent); begins(sent, kmsg.EndTxn) && late.CompareAndSwap(nil, &request) {
				return testserver.Cut
			}
			return testserver.Pass
		})
		deliverWithRetries(t, s, sinktest.NewBatch(1, 1, one))
		temporary(t, s.Deliver(t.Context(), sinktest.NewBatch(1, 2, two), func(ctx context.Context, _ []record.Refusal) error {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.brokers[0])
			check(t, err)
			defer func() { _ = conn.Close() }()
			_, err = conn.Write(*late.Load())
			check(t, err)
			_, err = io.ReadFull(conn, make([]byte, 4))
			check(t, err)
			return errors.New("the attempt ends here")
		}))
		deliver(t, s, 2, two)
		c.holds(t, topic, one, two)
	})
}

// The library may forget that a transaction has records, and then ends it without a request.
func TestTheCommitDoesNotDependOnTheLibrary(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		topic := c.makeTopic(t, newName(), 1)
		s := opened(t, made(t, c.settings(topic)))
		one, two := sinktest.Records(0, 5), sinktest.Records(5, 5)
		check(t, s.Deliver(t.Context(), sinktest.NewBatch(1, 1, one), func(context.Context, []record.Refusal) error {
			s.producer.PurgeTopicsFromProducing(topic)
			return nil
		}))
		if s.producer != nil {
			t.Error("the sink keeps a producer that has lost track of the topic")
		}
		c.awaitNoTransaction(t, topic)
		c.holds(t, topic, one)
		deliver(t, s, 2, two)
		c.holds(t, topic, one, two)
	})
}

func TestACommitWithoutEffectIsNoticed(t *testing.T) {
	c := fakeCluster(t)
	topic, one := c.makeTopic(t, newName(), 1), sinktest.Records(0, 5)
	s := opened(t, made(t, c.settings(topic)))
	c.fake.ControlKey(kmsg.TxnOffsetCommit.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
		resp.Topics = []kmsg.TxnOffsetCommitResponseTopic{{Topic: topic, Partitions: make([]kmsg.TxnOffsetCommitResponseTopicPartition, 1)}}
		return resp, nil, true
	})
	temporary(t, s.Deliver(t.Context(), sinktest.NewBatch(1, 1, one), sinktest.Accept))
}

func TestABatchOutlastsItsTransaction(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		const short = 200 * time.Millisecond
		topic, one := c.makeTopic(t, newName(), 1), sinktest.Records(0, 50)
		s := opened(t, made(t, c.settings(topic)))
		s.disconnect()
		s.timeout = short
		slow := inTheMiddle(sinktest.NewBatch(1, 1, one), 20, func(ctx context.Context) { <-ctx.Done() })
		err := s.Deliver(t.Context(), slow, sinktest.Accept)
		temporary(t, err)
		if !errors.Is(err, errOverrun) || s.timeout != 2*short {
			t.Fatalf("got %v and a time-out of %v, want a doubled time-out", err, s.timeout)
		}
		c.holds(t, topic)
		deliverWithRetries(t, s, sinktest.NewBatch(1, 1, one))
		c.awaitNoTransaction(t, topic)
		c.holds(t, topic, one)
	})
}

func TestTheBrokerAbortsWhileTheSinkSettles(t *testing.T) {
	c := realCluster(t)
	topic, one := c.makeTopic(t, newName(), 1), sinktest.Records(0, 50)
	s := opened(t, made(t, c.settings(topic)))
	s.disconnect()
	s.timeout = time.Second
	temporary(t, s.Deliver(t.Context(), sinktest.NewBatch(1, 1, one), func(context.Context, []record.Refusal) error {
		c.awaitNoTransaction(t, topic)
		return nil
	}))
	c.holds(t, topic)
	deliverWithRetries(t, s, sinktest.NewBatch(1, 1, one))
	c.awaitNoTransaction(t, topic)
	c.holds(t, topic, one)
}

// Both the fake and the real broker allow a transaction time-out of 15 minutes.
func TestTheTimeOutStaysBelowTheBrokersLimit(t *testing.T) {
	onBoth(t, func(t *testing.T, c *cluster) {
		cfg := c.settings(c.makeTopic(t, newName(), 1))
		s := made(t, cfg)
		s.granted, s.timeout = 8*time.Minute, 16*time.Minute
		opened(t, s)
		if s.timeout != 12*time.Minute {
			t.Errorf("the time-out is %v, want 12m", s.timeout)
		}
		s.disconnect()
		s.granted, s.timeout = 15*time.Minute, 30*time.Minute
		deliver(t, s, 1, nil)
		if s.timeout != 15*time.Minute {
			t.Errorf("the time-out is %v, want 15m", s.timeout)
		}
		cfg.TransactionTimeout = setting.Duration(time.Hour)
		err := made(t, cfg).Open(t.Context(), sinktest.Identity(2, 2))
		if !sinks.IsPermanent(err) || !strings.Contains(err.Error(), "transaction.max.timeout.ms") {
			t.Errorf("got %v, want to be told of the brokers' limit", err)
		}
	})
}

// The broker is killed in the middle of a batch. Its disk then fills up during the next batch.
// That second part runs only if the test can mount a small disk.
func TestTheBrokerIsKilledAndItsDiskIsFull(t *testing.T) {
	c := realCluster(t)
	topic := c.makeTopic(t, newName(), 1)
	cfg := c.settings(topic)
	cfg.Compression = "none"
	s := opened(t, made(t, cfg))
	one, two, three := large(0, 100), large(1000, 3000), large(5000, 3000)
	deliver(t, s, 1, one)
	written := func() {
		retried(t, "the first records", func() error {
			if got, _ := c.fetch(t, topic, 0, 0); got.HighWatermark == got.LastStableOffset {
				return errors.New("no transaction is open")
			}
			return nil
		})
	}
	deliverWithRetries(t, s, inTheMiddle(sinktest.NewBatch(1, 2, two), 1500, func(context.Context) { written(); c.real.Restart(0) }))
	c.awaitNoTransaction(t, topic)
	c.holds(t, topic, one, two)

	if c.real.SmallDisk() == "" {
		t.Skip("the rest needs root on Linux, to mount a small disk")
	}
	filler := filepath.Join(c.real.SmallDisk(), "filler")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	filled := false
	err := s.Deliver(ctx, inTheMiddle(sinktest.NewBatch(1, 3, three), 1500, func(context.Context) {
		written()
		fill(t, filler)
		filled = true
		time.AfterFunc(3*time.Second, cancel) // stands for the sink's timeout
	}), sinktest.Accept)
	temporary(t, err)
	if !filled {
		t.Fatalf("the attempt failed before the disk was full: %v", err)
	}
	t.Log(err)
	check(t, os.Remove(filler))
	c.real.Restart(0) // Kafka ends itself when it cannot write to its only disk
	deliverWithRetries(t, s, sinktest.NewBatch(1, 3, three))
	c.awaitNoTransaction(t, topic)
	c.holds(t, topic, one, two, three)
}

func fill(t *testing.T, path string) {
	file, err := os.Create(path)
	check(t, err)
	defer file.Close()
	for block := make([]byte, 1<<20); err == nil; {
		_, err = file.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}
