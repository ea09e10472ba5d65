package notice_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/notice"
)

func TestTheManualListsEveryCodeInOrder(t *testing.T) {
	page, err := os.ReadFile("../../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	_, tables, _ := strings.Cut(string(page), "\n### Errors\n")
	ofErrors, ofWarnings, _ := strings.Cut(tables, "\n### Warnings\n")
	var listed, defined []string
	row := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| \\S")
	for _, match := range row.FindAllStringSubmatch(ofErrors, -1) {
		listed = append(listed, "error "+match[1])
	}
	for _, match := range row.FindAllStringSubmatch(ofWarnings, -1) {
		listed = append(listed, "warning "+match[1])
	}
	for i, code := range notice.Codes() {
		defined = append(defined, string(code.Severity())+" "+string(code))
		if notice.Rank(code) != i {
			t.Errorf("the code %s is defined twice", code)
		}
	}
	if diff := cmp.Diff(defined, listed); diff != "" {
		t.Errorf("codes.go (-) and the manual (+) differ:\n%s", diff)
	}
}

// A new warning about a destination must either raise the alert ForebayDataAtRisk, or be listed here.
func TestWarningsAboutWrongDataRaiseAnAlert(t *testing.T) {
	withoutAlert := []notice.Code{
		// These describe a setup, and do not show that anything has gone wrong.
		notice.UnknownColumn, notice.TimeZone, notice.HistoryIncomplete, notice.DuplicatesPossible, notice.ViewUnchecked,
		notice.PipelineRepeats, notice.TopicSettings, notice.SettingIgnored, notice.SinkDestination,
		// The values are stored, although in another place or type.
		notice.ValuesDiverted, notice.MixedTypes, notice.PartitionOverflow, notice.UnreadableOutput,
		// These concern speed and upkeep. Other alerts fire if a sink fails or parks records as a result.
		notice.AlterBlocked, notice.AlterFailed, notice.TableRewrite, notice.ServerLimits, notice.MaintenanceFailing,
		notice.MetadataGrowth, notice.TooManyFiles, notice.SlowLookups, notice.WaitingForMemory, notice.GatherUnavailable,
		notice.WarningsUnsaved,
	}
	rules, err := os.ReadFile("../../ops/prometheus/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	_, rule, _ := strings.Cut(string(rules), "alert: ForebayDataAtRisk")
	_, rule, _ = strings.Cut(rule, `code=~"`)
	rule, _, _ = strings.Cut(rule, `"`)
	alerting := strings.Split(rule, "|")
	for _, code := range notice.Codes() {
		alerts, exempt := slices.Contains(alerting, string(code)), slices.Contains(withoutAlert, code)
		if code.Kind() == notice.SinkDestination.Kind() && alerts == exempt {
			t.Errorf("%s must be either in the rule or in the list of this test", code)
		}
	}
}
