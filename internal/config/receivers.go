package config

// NamedReceiver is one table [receivers.NAME]. It has one of the tables kafka and http.
type NamedReceiver struct {
	// MaxRate caps this receiver's records per second in the whole gateway. 0 means no cap.
	MaxRate int64 `toml:"maxRate"`
	// MaxBytesRate caps its bytes per second in the same way.
	MaxBytesRate Size          `toml:"maxBytesRate"`
	Kafka        *Kafka        `toml:"kafka"`
	HTTP         *HTTPReceiver `toml:"http"`
}
