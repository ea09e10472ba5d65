package config_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"forebay/gateway/internal/config"
	"forebay/sinks"
	"forebay/sinks/kinds"
)

// oneKey is a kind's table with one key.
type oneKey[T any] struct {
	sinks.Settings `toml:"-"`
	V              T `toml:"v"`
}

func withKeyOf[T any](k *sinks.Kind) { k.Defaults = func() sinks.Settings { return new(oneKey[T]) } }

func TestAMalformedKindIsRefused(t *testing.T) {
	type (
		tree struct {
			Next *tree `toml:"next"`
		}
		twice struct {
			sinks.Column
			Title string `toml:"name"`
		}
		files struct {
			CAs []string `toml:"cas" file:"pem"`
		}
	)
	good := sinks.Kind{Name: "queue", Guarantee: sinks.AtLeastOnce, Example: "[sinks.q.queue]"}
	withKeyOf[map[string]sinks.ClientTLS](&good)
	if err := config.CheckKinds([]sinks.Kind{good}); err != nil {
		t.Fatal(err)
	}
	if err := config.CheckKinds([]sinks.Kind{good, good}); !strings.Contains(fmt.Sprint(err), "already used by another custom kind") {
		t.Errorf("one kind twice: %v", err)
	}
	for want, spoil := range map[string]func(*sinks.Kind){
		"already used by a built-in kind":   func(k *sinks.Kind) { k.Name = "file" },
		"already used by a key":             func(k *sinks.Kind) { k.Name = "mapping" },
		"its Name must start":               func(k *sinks.Kind) { k.Name = "My.queue" },
		"its Guarantee must be":             func(k *sinks.Kind) { k.Guarantee = 0 },
		"its Defaults function is nil":      func(k *sinks.Kind) { k.Defaults = nil },
		"returned <nil>":                    func(k *sinks.Kind) { k.Defaults = func() sinks.Settings { return nil } },
		"must return a non-nil pointer":     func(k *sinks.Kind) { k.Defaults = func() sinks.Settings { return oneKey[int]{} } },
		"the same struct twice":             func(k *sinks.Kind) { k.Defaults = sync.OnceValue(k.Defaults) },
		"parsing its Example":               func(k *sinks.Kind) { k.Example = "[" },
		"its Example must contain":          func(k *sinks.Kind) { k.Example = "[sinks.q.file]" },
		"unsupported type uint16":           withKeyOf[uint16],
		"unsupported type map[int]string":   withKeyOf[map[int]string],
		"unsupported type []map[string]int": withKeyOf[[]map[string]int],
		"use sinks.Duration":                withKeyOf[time.Duration],
		"time.Time has no field":            withKeyOf[time.Time],
		"field URL: the field needs a tag":  withKeyOf[struct{ URL string }],
		"embed the struct itself":           withKeyOf[struct{ *sinks.Column }],
		"contains itself":                   withKeyOf[tree],
		`already uses the key "name"`:       withKeyOf[twice],
		"only a string":                     withKeyOf[files],
	} {
		kind := good
		spoil(&kind)
		if err := config.CheckKinds([]sinks.Kind{kind}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTheBuiltInKindsKeepTheRulesForAddedOnes(t *testing.T) {
	for _, kind := range kinds.All() {
		kind.Example = strings.ReplaceAll(kind.Example, "."+kind.Name+"]", ".copy]")
		name := kind.Name
		kind.Name = "copy"
		if err := config.CheckKinds([]sinks.Kind{kind}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
