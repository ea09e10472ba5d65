package e2e_test

import (
	"fmt"
	"os"
	"reflect"
	"testing"
	"time"

	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
	"forebay/internal/notice"
)

// filler is the value of every text and every key of a map that [filled] sets.
const filler = "x"

// filled returns a value in which no field is empty, so that the scripts draw every optional part.
func filled[T any]() (value T) {
	fill(reflect.ValueOf(&value).Elem())
	return value
}

func fill(v reflect.Value) {
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Now()))
	case kind == reflect.String:
		v.SetString(filler)
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt() || v.CanUint() || v.CanFloat():
		v.Set(reflect.ValueOf(2).Convert(v.Type()))
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case kind == reflect.Map:
		key, element := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(element)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, element)
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() {
				fill(field)
			}
		}
	}
}

// withEveryNotice reports each code of the catalogue for each of the subjects, which are also sinks.
func withEveryNotice(n *pagetest.Node, subjects ...string) {
	n.Change = func(s *api.Status) {
		crowdedStatus(s)
		sink := filled[api.Sink]()
		sink.State, sink.Cursor = "idle", "0-00000000000000000001"
		s.Lanes[0].Sinks = append(s.Lanes[0].Sinks, sink)
	}
	n.Diagnosed = func(s *api.Status) {
		s.Problems, s.Acknowledged = nil, nil
		for _, code := range notice.Codes() {
			for _, subject := range subjects {
				f := api.NewFinding(subject, []uint32{0}, notice.Notice{
					Code: code, Subject: filled[notice.Subject](), Next: "Run `forebay sinks rewind --to 0-00000000000000000019,1-00000000000000000000`.",
					Message: "Batch 0-00000000000000000019 is in batch-0-00000000000000000019.parquet.",
				})
				s.Problems = append(s.Problems, f)
				if notice.CanBeAcknowledged(code) {
					s.Acknowledged = append(s.Acknowledged, f)
				}
			}
		}
	}
}

// A script error in any view fails the test, as it does in every test with a browser.
func TestEveryViewOpensWithEveryNotice(t *testing.T) {
	if os.Getenv("FOREBAY_E2E") == "" {
		t.Skip("needs Chromium: set FOREBAY_E2E=1")
	}
	p := &pageTrial{browser: newBrowser(t)}
	codes := len(notice.Codes())
	// A banner for one problem is drawn differently from a banner for several.
	for _, subjects := range [][]string{{filler}, {filler, longSink}} {
		site := serveCrowded(t, func(n *pagetest.Node) { withEveryNotice(n, subjects...) })
		p.open(site + "/")
		p.until("location.origin === %q && document.querySelector('.problems li')", site)
		views := []string{"#/sinks/" + filler, "#/sinks/" + longSink, "#/batches/0-1", "#/topics/" + longTopic + "/0/1"}
		for _, href := range p.eval("[...document.querySelectorAll('nav a')].map((a) => a.hash)").([]any) {
			views = append(views, href.(string))
		}
		for _, view := range views {
			p.eval("new Promise((done) => { addEventListener('hashchange', done, { once: true }); location.hash = %q; })", view)
			p.activate(fmt.Sprintf("Show %d more", codes-3))
			p.until("document.querySelectorAll('.problems li').length === %d", codes)
			p.until("document.querySelector('#view .card') && !/Loading…|Failed to load|does not exist\\./.test(document.getElementById('view').innerText)")
			p.hasNoOddText(view)
		}
		p.shows(".problems li", `Batch 0-19 is in batch-0-0{18}19\.parquet\.[^]*--to 0-19,1-0\b`)
		p.open(site + "/#/sinks/" + filler)
		p.shows(`table[aria-label="Columns"]`, "2 values stored in the rest column")
		p.shows(tableTable, string(notice.TableMismatch))
	}
	p.quiet()
}
