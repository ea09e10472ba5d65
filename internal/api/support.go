package api

// SupportReport is the response of /api/v1/support. It contains the information that a maintainer
// needs about one node. It never contains secrets or any part of a record, regardless of the
// client's permissions.
type SupportReport struct {
	Node string `json:"node"`
	// Members lists the nodes of the cluster, as far as this node knows them.
	Members []string `json:"members"`
	// Files maps each file name to the file's contents.
	Files map[string]string `json:"files"`
	// Missing describes what could not be collected, and why.
	Missing []string `json:"missing"`
}
