package notice_test

import (
	"os"
	"regexp"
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
