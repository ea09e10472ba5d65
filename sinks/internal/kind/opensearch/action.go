package opensearch

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
)

// The parts of an action, which is the first of a record's lines. Quotes in ids are escaped, so no
// id has one of these.
const (
	indexVerb  = `{"index":{`
	createVerb = `{"create":{`
	deleteVerb = `{"delete":{`
	// updateVerb is never sent: see [merger].
	updateVerb = `{"update":{`

	indexMember    = `"_index":"`
	routingMember  = `,"routing":`
	versionMembers = `,"version_type":"external_gte","version":`
	actionEnd      = "}}\n"
)

// action is a record as the encoder has written it.
type action struct {
	deletes bool
	// address has the JSON members that name the document: its index, id and routing.
	address string
	// version is 0 if the action has none.
	version int64
	body    []byte
}

func parseAction(lines []byte) action {
	head, body, _ := bytes.Cut(lines, []byte(actionEnd))
	members := head[bytes.Index(head, []byte(indexMember)):]
	address, digits, _ := bytes.Cut(members, []byte(versionMembers))
	version, _ := strconv.ParseInt(string(digits), 10, 64)
	return action{deletes: bytes.HasPrefix(head, []byte(deleteVerb)), address: string(address), version: version, body: body}
}

// indexIn returns the index that a record's lines name.
func indexIn(lines []byte) []byte {
	_, rest, _ := bytes.Cut(lines, []byte(indexMember))
	return rest[:bytes.IndexByte(rest, '"')]
}

// idsIn returns the id of each action of a request.
func idsIn(body []byte) (ids []string) {
	isDocument := false
	for line := range bytes.Lines(body) {
		if isDocument {
			isDocument = false
			continue
		}
		var address struct {
			ID string `json:"_id"`
		}
		_ = json.Unmarshal([]byte("{"+parseAction(line).address+"}"), &address) // the sink has written it
		ids = append(ids, address.ID)
		isDocument = !bytes.HasPrefix(line, []byte(deleteVerb))
	}
	return ids
}

// appendConditional appends an action that fails unless the stored version is below this one.
func appendConditional(dst []byte, verb, address string, version int64) []byte {
	return fmt.Appendf(dst, `%s%s,"version_type":"external","version":%d%s`, verb, address, version, actionEnd)
}
