package config

// HTTPReceiver is the table [receivers.NAME.http].
type HTTPReceiver struct {
	// Listen is the address of the receiver's own listener.
	Listen string `toml:"listen"`
}

func defaultHTTPReceiver() HTTPReceiver { return HTTPReceiver{} }

// validate reports keys relative to the table.
func (h *HTTPReceiver) validate(report Report) {
	if h.Listen == "" {
		report("listen", `is required, such as "127.0.0.1:8080"`)
	}
}
