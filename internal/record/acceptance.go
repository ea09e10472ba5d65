package record

// Acceptance counts the records that a sink has accepted and refused. Records that its mapping has
// left out are in neither count. The log stores it as JSON.
type Acceptance struct {
	Accepted int64 `json:"accepted"`
	Refused  int64 `json:"refused"`
	// Reason is that of the latest refusal. It may have the marks of [Private].
	Reason string `json:"reason"`
}

// Records is the sum of both counts.
func (a Acceptance) Records() int64 { return a.Accepted + a.Refused }
