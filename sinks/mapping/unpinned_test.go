package mapping_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	rt "forebay/sinks/registry/registrytest"
)

// restOf returns the last cell of a record's row.
func (s *shop) restOf(p *mapping.Program, value []byte) string {
	s.tb.Helper()
	var rows sinks.Rows
	refused, err := sinks.ApplyAll(s.tb.Context(), p, &record.Record{Value: value}, &rows)
	if refused != nil || err != nil {
		s.tb.Fatal(refused, err)
	}
	cells := rows.List[0].Cells
	return string(cells[len(cells)-1].Bytes)
}

func pinned(subject string, exclude ...string) *sinks.SchemaColumns {
	return &sinks.SchemaColumns{Subject: subject, Version: 1, Exclude: exclude}
}

func TestRestHasTheFieldsThatThePinnedVersionLacks(t *testing.T) {
	s := newShop(t)
	p := s.program(mapping.Config{Schema: pinned("orders"), Rest: "_rest", Columns: []mapping.Column{{Name: "id", Type: "int"}}})
	if got := s.restOf(p, s.OrderV1); got != "" {
		t.Errorf("the pinned version has the rest %s", got)
	}
	if got, want := s.restOf(p, s.OrderV2), `{"due":"2024-03-01","token":"123e4567-e89b-12d3-a456-426614174000","seal":"AAE="}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if notices := p.Notices(); len(notices) > 0 {
		t.Errorf("stored fields have the notices %q", notices)
	}
}

func TestAnExcludedOrReplacedFieldIsNeitherInTheRestNorInANotice(t *testing.T) {
	s := newShop(t)
	avro := func(fields ...string) string {
		return `{"type":"record","name":"R","fields":[{"type":"int","name":` + strings.Join(fields, `},{"type":"int","name":`) + `}]}`
	}
	s.Add("avro", rt.Schema{Text: avro(`"id"`, `"card_no"`)})
	s.Add("protobuf", rt.Schema{Type: "PROTOBUF", Text: `syntax = "proto3"; message R { int32 id = 1; int32 card_no = 2; }`})
	jsonID := s.Add("json", rt.Schema{Type: "JSON", Text: `{"type":"object","properties":{"id":{"type":"integer"},"card_no":{"type":"integer"}}}`})
	for subject, value := range map[string][]byte{
		"avro": s.avro(avro(`"id"`, `"pan","aliases":["card_no"]`, `"p2","aliases":["cardno"]`, `"CardNo"`, `"x"`), 2, 4, 4, 4, 14),
		"protobuf": s.protobuf(`message R { int32 id = 1; int32 pan = 2; int32 cardNo = 3; int32 x = 4; }`,
			1<<3, 1, 2<<3, 2, 3<<3, 2, 4<<3, 7),
		"json": rt.Frame(jsonID, []byte(`{"id":1,"card_no":2,"cardNo":2,"CARD_NO":2,"x":7}`)...),
	} {
		for _, c := range []mapping.Config{
			{Schema: pinned(subject, "card_no")},
			{Schema: pinned(subject), Columns: []mapping.Column{{Name: "card_no", Value: `"***"`}}},
		} {
			p := s.program(c)
			s.restOf(p, value)
			if got := p.UnpinnedFields(); !slices.Equal(got, []string{"x"}) {
				t.Errorf("%s warns of %q", subject, got)
			}
			c.Rest = "_rest"
			if got := s.restOf(s.program(c), value); got != `{"x":7}` {
				t.Errorf("%s has the rest %s", subject, got)
			}
		}
	}
}

func TestAnUnpinnedFieldWithAValueIsNoticedOnce(t *testing.T) {
	s := newShop(t)
	p := s.program(mapping.Config{Schema: pinned("reviews"), Columns: []mapping.Column{{Name: "c", Value: "decode(value).read"}}})
	review := append(slices.Clone(s.Review[:5]), `{"stars":1,"empty":null,"read":1,"coupon":"A"}`...)
	s.restOf(p, review)
	s.restOf(p.Clone(), review)
	notices := p.Notices()
	if len(notices) != 1 || mapping.CountUnstored(notices) != 1 || !strings.Contains(notices[0], record.Private(`"coupon"`)) {
		t.Errorf("got %q", notices)
	}
}

func TestRestCannotHaveTheNameOfAPinnedField(t *testing.T) {
	s := newShop(t)
	p, err := mapping.Compile(mapping.Config{Schema: pinned("orders"), Rest: "Remark", Registries: map[string]sinks.Registry{"r": s.settings}})
	if err == nil {
		_, err = p.WithSchema(t.Context())
	}
	if !strings.Contains(fmt.Sprint(err), "same name as the rest column") {
		t.Errorf("got %v", err)
	}
}

func TestTheAdviceUnderDeleteOnNilKeepsTombstones(t *testing.T) {
	s := newShop(t)
	p := s.program(mapping.Config{Schema: pinned("orders"), Rest: "_rest"})
	for want, value := range map[string][]byte{"from the record's key": nil, "value == nil || ": s.avro(`["null","int"]`, 0)} {
		refused, err := sinks.ApplyAll(t.Context(), p, &record.Record{Value: value}, &sinks.Rows{DeleteOnNil: true, Key: []bool{true}})
		if got := fmt.Sprint(refused); err != nil || !strings.Contains(got, want) || strings.Contains(got, "'value != nil") {
			t.Errorf("got %s and %v, want %q", got, err, want)
		}
	}
}
