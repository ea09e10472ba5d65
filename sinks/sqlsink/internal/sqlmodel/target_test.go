package sqlmodel

import (
	"strings"
	"testing"
)

func TestVersionAndIgnoreDuplicatesNeedAnUpsert(t *testing.T) {
	for want, target := range map[string]Target{
		`version: requires mode = "upsert"`:          {Mode: Insert, Version: "v"},
		`ignoreDuplicates: requires mode = "upsert"`: {Mode: Insert, IgnoreDuplicates: true},
		`remove one of the two settings`:             {Mode: Upsert, Version: "v", IgnoreDuplicates: true},
		`part of the key`:                            {Mode: Upsert, Version: "v", Key: []string{"V"}},
	} {
		if errs := target.checkMode(true); len(errs) != 1 || !strings.Contains(errs[0].Error(), want) {
			t.Errorf("got %v, want %q", errs, want)
		}
	}
}
