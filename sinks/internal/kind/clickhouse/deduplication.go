package clickhouse

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"forebay/internal/notice"
)

// expirySetting is an hour by default since ClickHouse 25.10, and a week before.
const expirySetting = "replicated_deduplication_window_seconds"

// deduplication describes the effect of a repeated INSERT on a table and its views.
type deduplication struct {
	// notices has a warning for each table or view that can receive rows twice.
	notices []notice.Notice
	// expiries lists the tables that forget a token after some time.
	expiries []expiry
}

type expiry struct {
	table tableName
	after time.Duration
}

func (s server) deduplication(ctx context.Context, table *schema, views []*view) (deduplication, error) {
	rows, err := s.ask(ctx, "SELECT name, value FROM system.merge_tree_settings WHERE name LIKE '%deduplication_window%'")
	if isOutage(err) {
		return deduplication{}, err
	}
	serverDefaults := tableDefaults{expirySetting: "3600"} // the shorter default, if the user may not read it
	for _, row := range rows {
		serverDefaults[row.Name] = row.Value
	}
	var d deduplication
	add := func(name, description string, risk repeatRisk, target *definition) {
		if risk.why != "" {
			d.notices = append(d.notices, notice.Notice{
				Code: notice.DuplicatesPossible, Subject: notice.Subject{Table: name}, Next: risk.next,
				Message: fmt.Sprintf("%s %s may receive duplicate rows after a crash or a timeout: %s", description, name, risk.why),
			})
		}
		if target != nil && target.isReplicated() {
			// A larger value is clamped.
			seconds, _ := strconv.ParseInt(serverDefaults.valueIn(target, expirySetting), 10, 32)
			d.expiries = append(d.expiries, expiry{target.name(), time.Duration(seconds) * time.Second})
		}
	}
	c := table.capabilities
	add(s.settings.Table, "table", serverDefaults.whyRepeats(table.definition, c), table.definition)
	for _, v := range views {
		add(v.name.String(), "the target of materialized view", serverDefaults.whyViewRepeats(v, c), v.target)
	}
	return d, nil
}

// tableDefaults has the server's default values for the settings of a MergeTree table.
type tableDefaults map[string]string

// valueIn returns a table's value for a setting, or "" if that is unknown.
func (d tableDefaults) valueIn(table *definition, setting string) string {
	if own := regexp.MustCompile(`\b` + setting + ` = '?(\d+)`).FindStringSubmatch(table.EngineFull); own != nil {
		return own[1]
	}
	return d[setting]
}

// repeatRisk explains why a table ignores deduplication tokens, and the next step. It is zero if
// the table honors them.
type repeatRisk struct{ why, next string }

func (d tableDefaults) whyRepeats(table *definition, c *capabilities) repeatRisk {
	const unknown = "cannot determine whether it honors deduplication tokens"
	switch {
	case !c.tokens:
		return repeatRisk{"this ClickHouse version does not support deduplication tokens", "Upgrade the server"}
	case c.value(deduplicateSetting) == "disable":
		return repeatRisk{"deduplication tokens are disabled", "Set settings." + deduplicateSetting + ` = "enable"`}
	case table == nil:
		return repeatRisk{unknown, "Grant the user permission to see the table in system.tables"}
	case !table.isMergeTree():
		return repeatRisk{"its engine " + table.Engine + " does not store deduplication tokens", "Use a table of the MergeTree family"}
	}
	window := "non_replicated_deduplication_window"
	if table.isReplicated() {
		window = "replicated_deduplication_window"
	}
	switch d.valueIn(table, window) {
	case "":
		return repeatRisk{unknown, "Grant the user permission to read system.merge_tree_settings"}
	case "0":
		return repeatRisk{"it ignores deduplication tokens", fmt.Sprintf("Run ALTER TABLE %s MODIFY SETTING %s = 1000", table.name(), window)}
	}
	return repeatRisk{}
}

func (d tableDefaults) whyViewRepeats(v *view, c *capabilities) repeatRisk {
	switch {
	case v.target != nil && v.target.Engine == "Null":
		return repeatRisk{}
	case c.isOn(viewTokensSetting):
		return d.whyRepeats(v.target, c)
	case c.repeatsReachViews:
		return repeatRisk{"deduplication tokens are not passed to views", "Allow " + viewTokensSetting + " to be set to 1"}
	}
	return repeatRisk{} // the view receives only the rows that the table accepts
}

// expired returns a warning for each table that may have forgotten the token of a request of this
// age.
func (d *deduplication) expired(age time.Duration) (notices []notice.Notice) {
	for _, e := range d.expiries {
		if age > e.after {
			notices = append(notices, notice.Notice{
				Code: notice.DuplicatesPossible, Subject: notice.Subject{Table: e.table.String()},
				Message: fmt.Sprintf("table %s may contain duplicate rows: its deduplication tokens expire after %s, "+
					"and a batch that it may already have received was sent again later than that", e.table, e.after),
				Next: "Check for duplicates with `forebay audit --strict`, and increase " + expirySetting,
			})
		}
	}
	return notices
}
