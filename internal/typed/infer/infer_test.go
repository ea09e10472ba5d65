package infer

import (
	"strings"
	"testing"

	"forebay/internal/typed/jsonscan"
)

func TestColumnsHoldEveryValue(t *testing.T) {
	for records, want := range map[string]string{
		`{"b":1,"a":null} {"c":true,"b":1.5}`:                         "b:decimal a: c:bool",
		`{"a":[1],"b":{}} {"a":{},"b":"x"}`:                           "a:json b:string",
		`{"a":true,"b":1,"c":18446744073709551615} {"a":1,"b":"007"}`: "a:string b:string c:decimal",
		`{"a":"2024-06-10T06:13:20.5+02:00","b":"2024-06-10"}`:        "a:micros b:string",
		`{"a":"2024-06-10T06:13:20Z"} {"a":""}`:                       "a:string",
		`{"userId":1} {"user_id":1.5}`:                                "userId:decimal",
		`{"id":1} {"_id":"x"} {"id":2,"_id":"y"}`:                     "id:int _id:string",
	} {
		var all Fields
		for record := range strings.FieldsSeq(records) {
			fields, err := new(jsonscan.Scanner).Object(nil, []byte(record))
			if err != nil {
				t.Fatal(err)
			}
			all.Add(fields)
		}
		var got []string
		for _, c := range all.Columns() {
			got = append(got, c.Name+":"+c.Kind)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s gives %v, want %s", records, got, want)
		}
	}
}
