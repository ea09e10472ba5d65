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
	if err := builtInKinds().With(good).Check(); err != nil {
		t.Fatal(err)
	}
	if err := builtInKinds().With(good, good).Check(); !strings.Contains(fmt.Sprint(err), "already used by another custom kind") {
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
		if err := builtInKinds().With(kind).Check(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTheBuiltInKindsKeepTheRulesForAddedOnes(t *testing.T) {
	for _, kind := range kinds.All() {
		kind.Example = strings.ReplaceAll(kind.Example, "."+kind.Name+"]", ".copy]")
		name := kind.Name
		kind.Name = "copy"
		if err := builtInKinds().With(kind).Check(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestANameIsFoundBeforeAnAlias(t *testing.T) {
	known := config.BuiltIn(sinks.Kind{Name: "a", Aliases: []string{"b", "x"}}).With(sinks.Kind{Name: "b", Aliases: []string{"a", "x", "y"}})
	for name, want := range map[string]string{"A": "a", "b": "b", "x": "a", "y": "b", "z": ""} {
		if kind, found := known.Find(name); kind.Name != want || found != (want != "") {
			t.Errorf("%s: found %q, want %q", name, kind.Name, want)
		}
	}
}
