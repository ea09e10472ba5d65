package opensearch

import (
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/internal/bulk"
)

const onlyCreate = "op_type of create are allowed in data streams"

// fault is the server's error for one record.
type fault struct {
	Type   string `json:"type"`
	Reason string `json:"reason"`
	Cause  *fault `json:"caused_by"`
}

func (f *fault) Error() string {
	// The id would fill the room that a refusal has for its reason.
	reason, _, _ := strings.Cut(f.Reason, " in document with id '")
	if f.Cause != nil {
		reason += ": " + f.Cause.Reason
	}
	return f.Type + ": " + bulk.Quote(reason)
}

func (f *fault) is(types ...string) bool { return f != nil && slices.Contains(types, f.Type) }

func (f *fault) begins(starts ...string) bool {
	reason := strings.ToLower(f.Reason)
	return slices.ContainsFunc(starts, func(start string) bool { return strings.HasPrefix(reason, start) })
}

func (f *fault) isConflict() bool { return f.is("version_conflict_engine_exception") }

// storedVersion returns the version that a conflict names.
func (f *fault) storedVersion() (version int64, ok bool) {
	const before = "current version ["
	at := strings.LastIndex(f.Reason, before)
	if at < 0 {
		return 0, false
	}
	_, err := fmt.Sscanf(f.Reason[at+len(before):], "%d", &version)
	return version, err == nil
}

// exceedsMemory tells whether a request alone needs more than the server's memory for indexing. The
// server calls that an overload, but it never passes.
func (f *fault) exceedsMemory() bool {
	_, sizes, _ := strings.Cut(f.Reason, "primary_operation_bytes=")
	var needed, limit int64
	_, err := fmt.Sscanf(sizes, "%d, max_primary_bytes=%d", &needed, &limit)
	return err == nil && needed > limit
}

// blamesServer lists outages and wrong settings. It goes before the other lists.
func (f *fault) blamesServer() bool {
	if f.is("illegal_argument_exception", "illegal_state_exception") { // only the text tells these apart
		return f.begins("no write index", "pipeline with id", "pipeline processor", "alias [", "analyzer [",
			"document id is not supported", "validation failed", "index request targeting data stream", "there are no ingest nodes")
	}
	return f.begins("failed to parse mapping", "timed out") || f.is(
		"security_exception", "routing_missing_exception", "validation_exception", "circuit_breaking_exception",
		"unavailable_shards_exception", "no_shard_available_action_exception", "shard_not_found_exception",
		"illegal_index_shard_state_exception", "already_closed_exception", "translog_exception", "i_o_exception",
		"node_closed_exception", "node_disconnected_exception", "node_not_connected_exception",
		"connect_transport_exception", "receive_timeout_transport_exception",
	)
}

// blamesIndex tells whether one index takes no records, such as an old one that is read-only.
func (f *fault) blamesIndex() bool {
	return f.is("cluster_block_exception", "index_closed_exception", "index_not_found_exception") ||
		(f.is("illegal_argument_exception") && f.begins("index ["))
}

// blamesRecord lists what an index's mapping or an ingest processor says to a bad document.
func (f *fault) blamesRecord() bool {
	return f.is(
		"mapper_parsing_exception", "document_parsing_exception", "strict_dynamic_mapping_exception", "mapper_exception",
		"json_parse_exception", "x_content_parse_exception", "timestamp_error", "illegal_argument_exception",
		"fail_processor_exception", "script_exception", "find_match", "parse_exception", "class_cast_exception",
		"number_format_exception", "date_time_exception", "date_time_parse_exception", "zone_rules_exception",
	)
}

// mayBeOfAnother lists the errors with which OpenSearch answers all records of a request, when a
// pipeline cannot read one of them.
func (f *fault) mayBeOfAnother() bool {
	return f.is("class_cast_exception") || (f.is("parse_exception") && f.begins("failed to parse content"))
}
