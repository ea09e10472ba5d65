package receiver

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/IBM/sarama"
	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/base/kafkaauth"
	"forebay/internal/base/setting"
	"forebay/internal/record"
)

// Values of Config.OffsetOutOfRange and Config.StartFrom.
const (
	// Pause keeps the partition out until an operator calls Skip.
	Pause = "pause"
	// Earliest resumes at the oldest record that Kafka still has.
	Earliest = "earliest"
	// Latest resumes at the end, and skips all that Kafka still has.
	Latest = "latest"
)

// Values of Config.IsolationLevel.
const (
	ReadCommitted   = "read_committed"
	ReadUncommitted = "read_uncommitted"
)

// SASL holds the receiver's credentials. An empty Mechanism means no authentication.
type SASL struct {
	// Mechanism is "PLAIN", "SCRAM-SHA-256" or "SCRAM-SHA-512".
	Mechanism      string
	User, Password string
}

// Config says what to read and how. Zero values take the default named here.
type Config struct {
	// Prefix keeps the topics and values of this receiver apart from those of others in the same
	// log. See record.LogTopic.
	Prefix string
	// KeyPrefix is the receiver's table in the configuration file; default "receiver.kafka".
	// Messages put it before the keys that they name.
	KeyPrefix string
	// Brokers are addresses host:port to start from. Required.
	Brokers []string
	// Group is the gateway's consumer group. Required.
	Group string
	// Topics are read by exact name; see topics.go. A missing topic is reported in Status, and is
	// read when it appears. Required without Pattern.
	Topics []string
	// Pattern selects further topics. It is called for each non-internal topic at each refresh,
	// from any goroutine. It must give the same answers in all lanes. Optional.
	Pattern func(topic string) bool
	// InstanceID is the static member name, "<gateway>-lane-<k>". A member that joins under it
	// replaces the previous holder. "" joins as an ordinary member.
	InstanceID string
	// LogID is the id of the gateway's log. Formed is when the lane's log was formed. They tell
	// this gateway from another one in the same group. With an empty LogID, the group's owner is
	// not checked.
	LogID  string
	Formed time.Time
	// ClientID is the name in the brokers' logs and quotas; default "forebay".
	ClientID string
	// Rack is where this process runs, in the terms of the brokers' broker.rack. With it, a leader
	// may have a partition read from a follower. Optional.
	Rack string
	// Lane and Lanes choose the partitions; see the function Lane. Lanes
	// defaults to 1.
	Lane, Lanes uint32

	// IsolationLevel defaults to ReadCommitted.
	IsolationLevel string
	// OffsetOutOfRange is the policy for a partition whose next offset Kafka does not have: Pause
	// (default), Earliest or Latest. Every policy records the gap. Latest also skips records that
	// Kafka still has.
	OffsetOutOfRange string
	// StartFrom is Earliest (default) or Latest. It applies while the log is empty, to partitions
	// for which the group has no committed offset. A topic first seen later starts at its oldest
	// record. A partition added to a known topic starts at 0.
	StartFrom string
	// StartAt replaces StartFrom unless it is zero. A partition starts at its first record of that
	// time or later. That also applies to a topic first seen later. The rest is as with StartFrom.
	StartAt time.Time
	// Safe finds the safe offsets, which each commit carries. A call may be slow, and must keep
	// its progress if ctx ends. It is called from any goroutine. Optional.
	Safe func(ctx context.Context) (SafeOffsets, error)
	// InheritCommitted starts an empty log at the group's committed offsets, even if they carry
	// safe offsets.
	InheritCommitted bool

	// BlockBytes is the encoded size at which a block is sealed; default 256 KiB.
	BlockBytes int
	// BlockInterval is the age at which a smaller block is sealed while the log is busy; default
	// 20 ms.
	BlockInterval time.Duration
	// Compression of blocks; default record.None.
	Compression record.Compression

	// MaxRate (records/s) and MaxBytesRate (bytes/s of keys, values and headers) limit the
	// gateway. A lane gets a share by its number of partitions. MaxRatePerPartition (records/s)
	// limits each partition. 0 means no limit.
	MaxRate, MaxBytesRate, MaxRatePerPartition float64
	// Throttle holds the receiver below those limits when sinks fall behind. Optional.
	Throttle *Throttle

	// MetadataRefresh is how often topics and end offsets are queried; default 1 s.
	MetadataRefresh time.Duration
	// MemoryBytes is the budget for data that is fetched and not yet in a block; default 64 MiB.
	// Records larger than their share still pass, a few per partition at a time.
	MemoryBytes int64

	// Unpacking bounds the memory for unpacked batches. The receivers of a process share one.
	// Default: 256 MiB for this receiver alone.
	Unpacking *Unpacking

	// TLS turns encryption on when it is not nil.
	TLS  *tls.Config
	SASL SASL
	// Login replaces SASL. It knows all mechanisms, and its secrets can change while the receiver
	// runs. Optional.
	Login *kafkaauth.Login
	// CurrentTLS replaces TLS. It is called for each new connection, from any goroutine. Optional.
	CurrentTLS func() (*tls.Config, error)
	// KafkaVersion is the newest protocol version to use. It is lowered to what each broker
	// supports. The default, "2.8.0", means whatever the broker supports.
	KafkaVersion string
	// SessionTimeout (30 s) and Heartbeat (0.5 s) apply to the group. A member learns of a
	// rebalance at its next heartbeat, and the other members read nothing until then. DialTimeout
	// (5 s) and RequestTimeout (30 s) apply to connections.
	SessionTimeout, Heartbeat, DialTimeout, RequestTimeout time.Duration

	// CommitInterval is the time between commits to Kafka; default 1 s. Offsets without a record
	// wait as long for one, before the log passes them.
	CommitInterval time.Duration
	// BusyCommitInterval is a shorter time between commits, while the offsets move. It grows with
	// the number of partitions. The default, 0, means no such commits.
	BusyCommitInterval time.Duration
	// StopGrace bounds how long Run takes to return after its context ends; default 5 s.
	StopGrace time.Duration
	// FencedWait is the wait before rejoining when the receiver is fenced twice within a minute.
	// Without it, two gateways with one name would fence each other constantly. Default 5 s.
	FencedWait time.Duration
	// TruncationWait is the period over which an offset must be found beyond the end three times.
	// Only then does the partition count as truncated. Default 10 s.
	TruncationWait time.Duration

	// Dial opens connections to brokers; default net.Dialer. The caller may close these
	// connections at any moment.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	// Logger defaults to none. Registerer may be nil.
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// withDefaults fills in what was left out.
func (c Config) withDefaults() Config {
	c.ClientID = cmp.Or(c.ClientID, "forebay")
	c.Lanes = cmp.Or(c.Lanes, 1)
	c.IsolationLevel = cmp.Or(c.IsolationLevel, ReadCommitted)
	c.OffsetOutOfRange = cmp.Or(c.OffsetOutOfRange, Pause)
	if c.StartFrom == "" || !c.StartAt.IsZero() {
		c.StartFrom = Earliest
	}
	c.BlockBytes = cmp.Or(c.BlockBytes, 256<<10)
	c.BlockInterval = cmp.Or(c.BlockInterval, 20*time.Millisecond)
	c.MetadataRefresh = cmp.Or(c.MetadataRefresh, time.Second)
	c.MemoryBytes = cmp.Or(c.MemoryBytes, 64<<20)
	if c.Unpacking == nil {
		c.Unpacking = NewUnpacking(256 << 20)
	}
	c.KafkaVersion = cmp.Or(c.KafkaVersion, defaultKafkaVersion)
	c.SessionTimeout = cmp.Or(c.SessionTimeout, 30*time.Second)
	c.Heartbeat = cmp.Or(c.Heartbeat, 500*time.Millisecond)
	c.DialTimeout = cmp.Or(c.DialTimeout, 5*time.Second)
	c.RequestTimeout = cmp.Or(c.RequestTimeout, 30*time.Second)
	c.CommitInterval = cmp.Or(c.CommitInterval, time.Second)
	c.StopGrace = cmp.Or(c.StopGrace, 5*time.Second)
	c.FencedWait = cmp.Or(c.FencedWait, 5*time.Second)
	c.TruncationWait = cmp.Or(c.TruncationWait, 10*time.Second)
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	if c.Login == nil {
		c.Login = kafkaauth.NewLogin(c.passwordLogin)
	}
	if c.CurrentTLS == nil {
		c.CurrentTLS = func() (*tls.Config, error) { return c.TLS, nil }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

// validate returns all errors of the configuration, joined.
func (c Config) validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(len(c.Brokers) > 0, "no brokers are configured")
	check(c.Group != "", "no consumer group is configured")
	check(len(c.Topics) > 0 || c.Pattern != nil, "no topics are configured")
	check(c.StartAt.IsZero() || c.StartAt.Unix() >= 0, "invalid start time %v: must not be earlier than 1970", c.StartAt)
	check(c.Lane < c.Lanes, "lane %d is out of range for %d lanes", c.Lane, c.Lanes)
	check(c.IsolationLevel == ReadCommitted || c.IsolationLevel == ReadUncommitted,
		"invalid isolation level %q: expected %s or %s", c.IsolationLevel, ReadCommitted, ReadUncommitted)
	check(c.OffsetOutOfRange == Pause || c.OffsetOutOfRange == Earliest ||
		c.OffsetOutOfRange == Latest,
		"invalid offset out of range policy %q: expected pause, earliest or latest", c.OffsetOutOfRange)
	check(c.StartFrom == Earliest || c.StartFrom == Latest, "invalid start position %q: expected earliest or latest", c.StartFrom)
	check(c.MaxRate >= 0 && c.MaxBytesRate >= 0 && c.MaxRatePerPartition >= 0, "rates cannot be negative")
	check(c.BlockBytes > 0 && c.BlockInterval > 0 && c.MemoryBytes > 0, "sizes and intervals cannot be negative")
	version, err := sarama.ParseKafkaVersion(c.KafkaVersion)
	check(err == nil && version.IsAtLeast(sarama.V0_11_0_0), "invalid Kafka version %q: expected 0.11.0.0 or later", c.KafkaVersion)
	switch c.SASL.Mechanism {
	case "":
	case sarama.SASLTypePlaintext, sarama.SASLTypeSCRAMSHA256, sarama.SASLTypeSCRAMSHA512:
		check(c.SASL.User != "" && c.SASL.Password != "", "SASL authentication requires a user and a password")
	default:
		check(false, "unsupported SASL mechanism %q: expected PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", c.SASL.Mechanism)
	}
	return errors.Join(errs...)
}

// fullKey returns the name that a key such as "group" has in the configuration file.
func (c Config) fullKey(name string) string {
	return cmp.Or(c.KeyPrefix, "receiver.kafka") + "." + name
}

// forQueries shortens the timeouts for the client that queries brokers. A dead or hanging broker
// must not keep a lane from the partitions that other brokers lead.
func (c Config) forQueries() Config {
	c.DialTimeout = min(c.DialTimeout, 2*time.Second)
	c.RequestTimeout = min(c.RequestTimeout, 10*time.Second)
	return c
}

const (
	// defaultKafkaVersion suffices for the group's requests. All others use what the broker
	// supports.
	defaultKafkaVersion = "2.8.0"
	// maxFetch bounds one response whatever the budget. Only a single larger batch exceeds it.
	maxFetch = 16 << 20
)

// protocol is the version for the group's requests. sarama lowers it to what the broker supports.
func (c Config) protocol() sarama.KafkaVersion {
	v, _ := sarama.ParseKafkaVersion(c.KafkaVersion) // validate has checked it
	return v
}

// passwordLogin returns SASL as the settings of a login, or nil without a mechanism.
func (c Config) passwordLogin() *setting.SASL {
	if c.SASL.Mechanism == "" {
		return nil
	}
	return &setting.SASL{Mechanism: c.SASL.Mechanism, User: c.SASL.User, Password: setting.Secret(c.SASL.Password)}
}

// instance returns the static member's name, or nil for an ordinary member.
func (c Config) instance() *string {
	if c.InstanceID == "" {
		return nil
	}
	return &c.InstanceID
}

// coordinatorTimeout bounds a short request to the group's coordinator. It leaves time to find the
// coordinator again before Kafka drops the member.
func (c Config) coordinatorTimeout() time.Duration { return min(c.RequestTimeout, c.SessionTimeout/4) }

// fetchSize returns the most that one response may hold of each partition, in bytes.
func (c Config) fetchSize(partitions int) int64 {
	return min(4<<20, max(1<<20, c.MemoryBytes/8/int64(max(1, partitions))))
}

// sarama returns the configuration of a connection to the coordinator, which ends with ctx. The
// dialer does TLS.
func (c Config) sarama(ctx context.Context) (*sarama.Config, error) {
	s := sarama.NewConfig()
	s.ClientID = c.ClientID
	s.Version = c.protocol()
	s.Net.DialTimeout = c.DialTimeout
	// Each call has its own, shorter timeout.
	s.Net.ReadTimeout, s.Net.WriteTimeout = rebalanceTimeout+2*c.RequestTimeout, c.RequestTimeout
	s.Net.Proxy.Enable, s.Net.Proxy.Dialer = true, c.dialer(ctx)
	if c.Login == nil {
		return s, nil
	}
	return s, c.Login.Configure(ctx, s)
}
