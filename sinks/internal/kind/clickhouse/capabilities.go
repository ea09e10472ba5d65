package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
)

const (
	tokenSetting = "insert_deduplication_token"
	// deduplicateSetting overrides insert_deduplicate, where the server has it.
	deduplicateSetting = "deduplicate_insert"
	viewTokensSetting  = "deduplicate_blocks_in_dependent_materialized_views"
	viewErrorsSetting  = "materialized_views_ignore_errors"
)

// insertSettings returns the server settings on which the delivery guarantee or the stored values
// depend. An INSERT includes only those that the server knows and has set to another value.
func insertSettings() map[string]string {
	return map[string]string{
		"async_insert": "0", "insert_distributed_sync": "1", "insert_deduplicate": "1",
		"input_format_allow_errors_num": "0", "input_format_allow_errors_ratio": "0",
		"input_format_skip_unknown_fields": "0", "input_format_defaults_for_omitted_fields": "1",
		"input_format_null_as_default": "1", "input_format_json_named_tuples_as_objects": "1",
		"date_time_input_format": "best_effort", "precise_float_parsing": "1",
	}
}

// capabilities describes how a server's version and the user's profile affect an INSERT.
type capabilities struct {
	parameters url.Values
	// profile has the user's own value of each relevant setting that the server knows.
	profile map[string]string
	// tokens is true if the server supports deduplication tokens. defaults is true if it applies
	// the DEFAULT of a column that a row omits.
	tokens, defaults bool
	// repeatsReachViews is true if the views still receive an INSERT that their table has discarded
	// as a duplicate.
	repeatsReachViews bool
	// zone is the server's time zone, which applies to a column that does not specify one.
	zone string
}

// value returns the value that a setting has during an INSERT.
func (c *capabilities) value(name string) string {
	return cmp.Or(c.parameters.Get(name), c.profile[name])
}

func (c *capabilities) isOn(name string) bool {
	return c.value(name) == "1" || strings.EqualFold(c.value(name), "true")
}

func (s server) capabilities(ctx context.Context) (capabilities, error) {
	c, err := s.readProfile(ctx)
	if err != nil {
		return c, err
	}
	for name, wanted := range insertSettings() {
		if value, known := c.profile[name]; known && value != wanted {
			c.parameters.Set(name, wanted)
		}
	}
	// Without tokens, the server would discard a block of other records that has the same values.
	if !c.tokens {
		c.parameters.Set("insert_deduplicate", "0")
	}
	// An earlier version passes the same token to all views, so one view's rows could be discarded
	// as duplicates of another's.
	if c.repeatsReachViews && !c.isOn(viewTokensSetting) {
		if err := s.trySetting(ctx, viewTokensSetting, "1"); err == nil {
			c.parameters.Set(viewTokensSetting, "1")
		} else if isOutage(err) {
			return c, err
		}
	}
	for name, value := range s.settings.Settings {
		if err := s.trySetting(ctx, name, value); err != nil {
			return c, fmt.Errorf("checking settings.%s: %w", name, err)
		}
		c.parameters.Set(name, value)
	}
	return c, nil
}

func (s server) readProfile(ctx context.Context) (capabilities, error) {
	c := capabilities{parameters: url.Values{"wait_end_of_query": {"1"}}, profile: map[string]string{}}
	names := slices.AppendSeq([]string{tokenSetting, deduplicateSetting, viewTokensSetting, viewErrorsSetting}, maps.Keys(insertSettings()))
	known, err := s.ask(ctx, "SELECT name, value FROM system.settings WHERE name IN ('"+strings.Join(names, "','")+"')")
	if err != nil {
		return c, err
	}
	for _, setting := range known {
		c.profile[setting.Name] = setting.Value
	}
	_, c.tokens = c.profile[tokenSetting]
	_, c.defaults = c.profile["input_format_defaults_for_omitted_fields"]

	about, err := s.ask(ctx, "SELECT version() AS name, timezone() AS value")
	if err != nil || len(about) == 0 {
		return c, err
	}
	var year, month int
	_, _ = fmt.Sscanf(about[0].Name, "%d.%d", &year, &month) // a version in another format counts as old
	c.repeatsReachViews = year > 24 || (year == 24 && month >= 7)
	c.zone = about[0].Value
	return c, nil
}

// trySetting checks a setting with a SELECT, because in an INSERT an invalid value would cause the
// same error as an invalid row.
func (s server) trySetting(ctx context.Context, name, value string) error {
	_, err := s.askWith(ctx, "SELECT 'ok' AS name", url.Values{name: {value}})
	return err
}
