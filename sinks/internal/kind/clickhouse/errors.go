package clickhouse

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"forebay/sinks/internal/bulk"
)

// These are the ClickHouse error codes that need special handling.
const (
	duplicateColumn = 15
	readAfterEOF    = 32
	badArguments    = 36
	illegalColumn   = 44
	unknownTable    = 60
	unknownDatabase = 81
	tooManyParts    = 252
	decimalOverflow = 407
	accessDenied    = 497
	alterForbidden  = 524
)

// rowCodes lists the errors that a row causes: in parsing, ranges, expressions and constraints.
func rowCodes() []int {
	return []int{6, 25, 26, 27, 38, 41, 53, 69, 70, 72, 117, 130, 131, 153, 190, 321, 349, 376, 395, decimalOverflow, 441, 467, 469, 675, 676, 691}
}

// outageCodes lists the errors that may be transient.
func outageCodes() []int {
	return []int{
		3, 95, 96, 198, 203, 209, 210, 279, 297, 519, 749, 762, 904, 1000, // the network
		159, 173, 201, 202, 241, tooManyParts, 364, 439, 473, 574, 692, 745, 777, 778, // load and memory
		74, 75, 76, 107, 204, 243, 499, 500, // storage
		225, 242, 244, 254, 265, 285, 286, 289, 319, 369, 415, 416, 999, // replicas
		236, 394, 735, // a shutdown or a KILL
	}
}

// setupCodes lists the errors that no record causes, and that an operator must fix.
func setupCodes() []int {
	return []int{
		192, 193, 194, 195, 291, accessDenied, 516, // authentication and privileges
		115, 164, 452, 471, 472, // settings
		16, 46, 47, unknownTable, 62, unknownDatabase, 218, 774, // definitions
	}
}

var exceptionCode = regexp.MustCompile(`Code: (\d+)[.,] (?:e\.displayText\(\) = )?(?:DB::\w*Exception: )?`)

// exceptionOf returns the code and the text of ClickHouse's error, or 0.
func exceptionOf(err error) (code int, text string) {
	if status, ok := errors.AsType[*bulk.StatusError](err); ok {
		if at := exceptionCode.FindSubmatchIndex(status.Body); at != nil {
			code, _ = strconv.Atoi(string(status.Body[at[2]:at[3]]))
			return code, string(status.Body[at[1]:])
		}
	}
	return 0, ""
}

// isOutage reports whether a request has failed for a reason that is unrelated to its content.
func isOutage(err error) bool {
	if code, _ := exceptionOf(err); code != 0 {
		return slices.Contains(outageCodes(), code)
	}
	status, answered := errors.AsType[*bulk.StatusError](err)
	forbiddenByProxy := answered && status.Code == http.StatusForbidden
	return err != nil && !forbiddenByProxy
}

// judge attaches a [bulk.Verdict] to an error. It uses ClickHouse's error code, because the HTTP
// status for the same error differs between versions.
func judge(err error) error {
	code, text := exceptionOf(err)
	if code == 0 {
		return err
	}
	return bulk.Judged(verdictOn(code, text), fmt.Errorf("ClickHouse error %d: %s", code, bulk.Quote(text)))
}

var aboutValue = regexp.MustCompile(`Cannot parse|while executing 'FUNCTION`)

func verdictOn(code int, text string) bulk.Verdict {
	switch {
	case strings.Contains(text, "Unknown field found"): // a column was just dropped
		return bulk.Failed
	case code == tooManyParts && strings.Contains(text, "Too many partitions"):
		return bulk.Rejected
	case slices.Contains(outageCodes(), code), slices.Contains(setupCodes(), code):
		return bulk.Failed
	case strings.Contains(text, "while executing 'FUNCTION dict"): // the dictionary's source may be the cause
		return bulk.Unexplained
	case slices.Contains(rowCodes(), code):
		return bulk.Rejected
	case (code == readAfterEOF || code == badArguments) && aboutValue.MatchString(text):
		return bulk.Rejected // a broken connection and a missing dictionary have these codes too
	}
	return bulk.Unexplained
}

var pushingToView = regexp.MustCompile(`while pushing to view ([^\s:,]*[^\s:,.])`)

// failedView returns the name of the view in which an INSERT has failed, or "".
func failedView(err error) string {
	_, text := exceptionOf(err)
	if found := pushingToView.FindStringSubmatch(text); found != nil {
		return found[1]
	}
	return ""
}
