package catalog

import (
	"encoding/json"
	"maps"
	"strconv"
	"strings"
	"time"
)

// properties are settings from a catalog. A number or a boolean is taken as its text.
type properties map[string]string

func (p *properties) UnmarshalJSON(text []byte) error {
	var raw map[string]json.RawMessage
	err := json.Unmarshal(text, &raw)
	*p = properties{}
	for key, value := range raw {
		var s string
		if json.Unmarshal(value, &s) != nil {
			s = string(value)
		}
		(*p)[key] = s
	}
	return err
}

// tableAnswer is the specification's LoadTableResult. The answer to a commit has only Metadata.
type tableAnswer struct {
	Metadata    *Metadata  `json:"metadata"`
	Config      properties `json:"config"`
	Credentials []struct {
		Prefix string     `json:"prefix"`
		Config properties `json:"config"`
	} `json:"storage-credentials"`
}

// storage merges the catalog's properties, the table's, and the credentials with the longest
// prefix of the table's location. The later ones win.
func (t *tableAnswer) storage(ofCatalog map[string]string) (all map[string]string, expires time.Time) {
	var best properties
	longest := -1
	for _, c := range t.Credentials {
		if len(c.Prefix) > longest && strings.HasPrefix(t.Metadata.Location+"/", c.Prefix) {
			best, longest = c.Config, len(c.Prefix)
		}
	}
	all = maps.Clone(ofCatalog)
	maps.Copy(all, t.Config)
	maps.Copy(all, best)
	return all, expiry(all)
}

// expiry finds the earliest of s3.session-token-expires-at-ms, gcs.oauth2.token-expires-at,
// adls.sas-token-expires-at-ms.ACCOUNT and expiration-time. It is zero if there is none.
func expiry(all map[string]string) (earliest time.Time) {
	for key, value := range all {
		if !strings.Contains(key, "expires-at") && key != "expiration-time" {
			continue
		}
		ms, err := strconv.ParseInt(value, 10, 64)
		if at := time.UnixMilli(ms); err == nil && ms > 0 && (earliest.IsZero() || at.Before(earliest)) {
			earliest = at
		}
	}
	return earliest
}
