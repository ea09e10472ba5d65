package config

// HTTPReceiver is the table [receivers.NAME.http].
type HTTPReceiver struct {
	// Listen is the address of the receiver's own listener.
	Listen string `toml:"listen"`
}
