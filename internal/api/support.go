package api

// SupportReport is /api/v1/support: what a maintainer needs to know of one node. It holds no
// secret and no part of a record, whoever asks.
type SupportReport struct {
	Node string `json:"node"`
	// Members names the nodes of its cluster, as far as it knows them.
	Members []string `json:"members"`
	// Files maps the name of a file to its text.
	Files map[string]string `json:"files"`
	// Missing says what could not be gathered, and why.
	Missing []string `json:"missing"`
}
