package node

import (
	"fmt"
	"time"

	"forebay/internal/config"
	"forebay/internal/record"
	"forebay/receiver"
)

// receiverConfig turns the configuration into the settings of a lane's Kafka receiver.
func (h *localLane) receiverConfig(from config.Source, lane, lanes uint32) (receiver.Config, error) {
	file := h.current()
	c, k := &file.Receiver, from.Kafka
	compression, err := record.ParseCompression(h.config.WAL.Compression)
	if err != nil {
		return receiver.Config{}, err
	}
	encryption, err := k.TLS.Load()
	if err != nil {
		return receiver.Config{}, fmt.Errorf("%s: %w", from.Key("kafka.tls"), err)
	}
	settings := receiver.Config{
		Brokers: k.Brokers, Group: k.Group, Topics: k.Topics, ClientID: k.ClientID,
		InstanceID: fmt.Sprintf("%s-lane-%d", h.config.Node.Gateway, lane), Lane: lane, Lanes: lanes,
		IsolationLevel: k.IsolationLevel, OffsetOutOfRange: k.OffsetOutOfRange, StartFrom: k.StartFrom,
		BlockBytes: int(c.BlockBytes), BlockInterval: time.Duration(c.BlockInterval), Compression: compression,
		MaxRate: float64(from.MaxRate), MaxBytesRate: float64(from.MaxBytesRate), MaxRatePerPartition: float64(k.MaxRatePerPartition),
		MetadataRefresh: time.Duration(k.MetadataRefresh), SessionTimeout: time.Duration(k.SessionTimeout),
		MemoryBytes: int64(h.config.Node.Memory) / 4 / int64(h.bootstrap.lanes), TLS: encryption, Unpacking: h.unpacking,
		StopGrace: time.Duration(h.config.Node.StopTimeout) / 3, Dial: h.connections.dial,
		Logger: h.partLogger, Registerer: h.metrics,
	}
	if k.SASL != nil {
		settings.SASL = receiver.SASL{Mechanism: k.SASL.Mechanism, User: k.SASL.User, Password: string(k.SASL.Password)}
		settings.CurrentPassword = func() string { return file.KafkaPassword(from) }
	}
	return settings, nil
}
