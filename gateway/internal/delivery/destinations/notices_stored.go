package destinations

import (
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/replicate/state"
	"forebay/sinks"
)

// noticesFormat begins the value notices/<sink>.
const noticesFormat = "1:"

// storedNotices is the content of the value notices/<sink>.
type storedNotices struct {
	Mapping   mappingIdentity `json:"mapping"`
	OfMapping notice.Saved    `json:"ofMapping,omitzero"`
	OfSink    notice.Saved    `json:"ofSink,omitzero"`
	// Refusing is the evidence of a [refusalWatch] that warns.
	Refusing record.Acceptance `json:"refusing,omitzero"`
}

// mappingIdentity has the settings whose change ends the notices of a mapping.
type mappingIdentity struct {
	Checksum        uint32 `json:"sum"`
	AcceptUndecoded bool   `json:"acceptUndecoded,omitempty"`
	Unions          string `json:"unions,omitempty"`
	MatchFields     string `json:"matchFields,omitempty"`
}

func identityOf(c *config.Sink) mappingIdentity {
	m := cmp.Or(c.Mapping, &sinks.Mapping{})
	return mappingIdentity{checksumOf(c), m.AcceptUndecoded, m.Unions, m.MatchFields}
}

func (n storedNotices) isEmpty() bool {
	return n.OfMapping.IsZero() && n.OfSink.IsZero() && n.Refusing.Refused == 0
}

// under returns the part that still applies to a mapping.
func (n storedNotices) under(mapping mappingIdentity) storedNotices {
	if n.Mapping == mapping {
		return n
	}
	return storedNotices{Mapping: mapping, OfSink: notice.AfterNewMapping(n.OfSink)}
}

// encode compresses the notices, because those of many tables differ in little but their names. If
// they still exceed the size of a value, it leaves some out.
func (n storedNotices) encode() string {
	for {
		var packed bytes.Buffer
		// These calls cannot fail with this level, these types and a buffer.
		packer, _ := flate.NewWriter(&packed, flate.DefaultCompression)
		_ = json.NewEncoder(packer).Encode(n)
		_ = packer.Close()
		if text := noticesFormat + base64.StdEncoding.EncodeToString(packed.Bytes()); len(text) <= state.MaxValue {
			return text
		}
		if len(n.OfMapping.Entries) > len(n.OfSink.Entries) {
			n.OfMapping = notice.Halved(n.OfMapping)
		} else {
			n.OfSink = notice.Halved(n.OfSink)
		}
	}
}

func decodeNotices(text string) (n storedNotices, err error) {
	packed, isKnown := strings.CutPrefix(text, noticesFormat)
	if !isKnown {
		return n, errors.New("their format is unknown to this release")
	}
	err = json.NewDecoder(flate.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(packed)))).Decode(&n)
	return n, err
}
