package record

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestReasonsOfTheLastReleaseStayReadable(t *testing.T) {
	for _, c := range [][2]string{
		{`mapping column "n": int("4111 x"): not a whole number (at character 1)`, `mapping column "n": int(‹…›): not a whole number (at character 1)`},
		{`mapping value: float("4111"…): not a finite number (at character 9)`, `mapping value: float(‹…›): not a finite number (at character 9)`},
		{`mapping value: int(4.111e+30): does not fit 64 bits`, `mapping value: int(‹…›): does not fit 64 bits`},
		{`mapping when: parseTime("4111"): not a time written as 2006`, `mapping when: parseTime(‹…›): not a time written as ‹…›`},
		{`mapping value: index out of range: 4111 (array length is 1) (at character 18)`, `mapping value: index out of range: ‹…› (array length is 1) (at character 18)`},
		{`mapping value: 4111 * 4111 does not fit 64 bits`, `mapping value: ‹…› does not fit 64 bits`},
		{`value of header 0 ("4111"): not valid UTF-8 at byte 3`, `value of header 0 (‹…›): not valid UTF-8 at byte 3`},
		{"mapping value: error parsing regexp: `4111(` (at character 3)", `mapping value: ‹…› (at character 3)`},
		{`mapping value: int("4111`, `mapping value: ‹…›`},
		{`bad JSON path: '4111'`, `‹…›`},
		{`value: not a JSON document: byte 0`},
		{`mapping value: int(…) wants a number or text and got nil (at character 1)`},
		{`mapping value: json(…): want a value at byte 7 (at character 1)`},
		{`column "page" is part of the key and has no value`},
		{`NOT NULL constraint failed: pages.clicks`},
	} {
		old, want := c[0], c[1]
		if want == "" {
			want = old
		}
		if marked := MarkedReason(old); Redact(marked) != want || Reveal(marked) != old {
			t.Errorf("%s: redacted %s, want %s; revealed %s", old, Redact(marked), want, Reveal(marked))
		}
		const before, after = "record t/0@3 of batch 0-1 was refused: ", " (and 2 more); it could not be left out: no room"
		told := MarkOldError(before + old + after)
		if got := Redact(told); strings.Contains(got, "4111") || Reveal(told) != before+old+after || (c[1] == "" && got != before+old+after) {
			t.Errorf("%s, told as an error: %s", old, told)
		}
	}
}

func TestANewReasonComesBackAsItWasStored(t *testing.T) {
	for _, reason := range []string{"words that 0.2 never said", "int(" + Private("x") + ")", Private("")} {
		if stored := StoredReason(reason); MarkedReason(stored) != reason || Reveal(stored) != Reveal(reason) {
			t.Errorf("%q comes back as %q", reason, MarkedReason(stored))
		}
	}
}

func TestNoRecordGetsOutOfAnOldReason(t *testing.T) {
	imitation := rapid.SampledFrom([]string{"", storedMarked, `"): not a whole number`, "; it could not be left out: ", " was refused: ", " (at character 1)"})
	rapid.Check(t, func(t *rapid.T) {
		value := hostile.Draw(t, "first") + imitation.Draw(t, "imitation") + hostile.Draw(t, "second")
		reason := fmt.Sprintf(rapid.SampledFrom([]string{
			`mapping value: int(%q): not a whole number (at character 1)`, `value of header 1 (%q): not valid UTF-8 at byte 0`,
			`mapping when: parseTime(%q): not a time written as 2006`, `mapping value: cannot fetch %s from string`, `unheard of: %s`,
		}).Draw(t, "form"), value)
		reason = reason[:min(len(reason), rapid.IntRange(1, 256).Draw(t, "cut"))]
		for _, marked := range []string{
			MarkedReason(reason), MarkOldError("record t/0@1 of batch 0-1 was refused: " + reason),
			MarkOldError("too many records refused: more than 9 in one batch, the last t/0 offset 9: " + reason),
			MarkOldError("the sink's code panicked: " + reason),
		} {
			if got := Redact(marked); strings.Contains(got, secret) {
				t.Fatalf("%q gives %q", reason, got)
			}
		}
	})
}
