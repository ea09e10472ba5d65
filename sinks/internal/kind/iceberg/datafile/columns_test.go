package datafile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"forebay/internal/record"
	"forebay/sinks"
)

const origins = " _topic:string _kafka_partition:int _offset:long"

func TestANewTableHoldsEveryValueOfItsFirstBatch(t *testing.T) {
	l := newLake(t, Settings{AddColumns: true, Types: map[string]string{"tags": "array<string>"}}, fields(t), nil)
	l.deliver(`[]`, `{"a":null}`)
	l.wantRefusals("is a list", "no usable fields")
	l.deliver(`{"n":1,"price":10,"ok":true,"at":"2024-06-10T06:00:00Z","o":{"a":1},"none":null,"_file":1,"_topic":1}`,
		`{"price":10.75,"ok":"yes","ratio":0.30000000000000004,"long":0.12345678901234567890123}`)
	l.wantRefusals()
	l.wantColumns("n:long price:decimal(38,18) ok:string at:timestamptz o:string _file_:long _topic_:long " +
		"ratio:double long:string tags:list<string>" + origins)
	l.deliver(`{"n":2,"none":null}`)
	same(t, l.readings, 1)
	same(t, len(l.tally.Findings().Unused), 0)
}

func TestNoValueIsForcedIntoItsColumn(t *testing.T) {
	l := newLake(t, Settings{AddColumns: true}, fields(t), tableOf(t, "n:long,ok:boolean,d:decimal(5,2)"))
	l.deliver(`{"n":10.75}`, `{"ok":"yes"}`, `{"d":1.005}`, `{"N":10.0,"ok":true,"d":3}`)
	l.wantRefusals("cannot be widened", "cannot be widened", "cannot be widened")
	l.wantRows("[10 true 300]")
}

func TestColumnsGrowOnlyWhereAllowed(t *testing.T) {
	table := tableOf(t, "i:int,f:float,d:decimal(5,2),stated:int,part:int,s:struct<a:int>", "part")
	table.LastColumnID = 20 // some were dropped
	values := []string{
		`{"i":3000000000}`, `{"f":1e39}`, `{"d":1000}`, `{"stated":3000000000}`, `{"part":3000000000}`, `{"i":1,"x":1}`, `{"s":{"b":1}}`,
	}
	s := Settings{Types: map[string]string{"stated": "int", "s": "struct<a:long,b:int>"}}
	l := newLake(t, s, fields(t), table)
	l.deliver(values...)
	l.wantRefusals("addColumns", "addColumns", "addColumns", "range", "addColumns", "does not have the member")
	same(t, l.tally.Findings().Unused, map[string]struct{}{"x": {}})

	s.AddColumns = true
	l = newLake(t, s, fields(t), table)
	l.deliver(values...)
	l.wantRefusals("range")
	l.wantColumns("i:long f:double d:decimal(38,2) stated:int part:long s:struct<7:a:optionallong,21:b:optionalint> x:long")
	same(t, l.table.Schema.Field(6).ID, 22)
}

func TestFieldsMakeABoundedNumberOfColumns(t *testing.T) {
	var values []string
	for i := range 2100 {
		values = append(values, fmt.Sprintf(`{"id":1,"nil%d":null}`, i))
	}
	for i := range 600 {
		values = append(values, fmt.Sprintf(`{"id":1,"":1,"f%d":1}`, i))
	}
	l := newLake(t, Settings{AddColumns: true}, fields(t), tableOf(t, "id:long"))
	l.deliver(values...)
	l.wantRefusals()
	same(t, l.table.Schema.NumFields(), 500)
}

func TestARenamedColumnKeepsItsField(t *testing.T) {
	for _, m := range []sinks.Mapper{fields(t), fields(t, sinks.Column{Name: "city"})} {
		l := newLake(t, Settings{AddColumns: true}, m, tableOf(t, "id:long,city:string"))
		l.deliver(`{"id":1,"city":"Ulm"}`)
		earlier := []*iceberg.Schema{l.table.Schema}
		l.table = tableOf(t, "id:long,town:string")
		l.table.Schemas = earlier
		l.deliver(`{"id":1,"city":"Ulm"}`)
		l.wantRows("[1 Ulm]")

		l.table = tableOf(t, "id:long,town:string,city:string")
		l.table.Schemas = earlier
		l.deliver(`{"id":1,"city":"Ulm"}`)
		l.wantRows("[1 <null> Ulm]")
	}
}

func TestRequiredAndMissingColumns(t *testing.T) {
	l := newLake(t, Settings{}, fields(t), tableOf(t, "id!:long,x:long"))
	fails(t, l.try(`{"x":1}`), "Delivery is on hold")
	l.deliver(`{"id":1}`)
	l.table = tableOf(t, "id!:long,x:long,y:long")
	l.deliver(`{"x":1}`, `{"other":1}`)
	l.wantRefusals(`column "id"`, "no field of the record matches")

	m := compiled(t, sinks.Mapping{Columns: []sinks.Column{{Name: "x", Value: "offset"}}})
	fails(t, newLake(t, Settings{}, m, l.table).try("a"), "the mapping does not provide a value")
	fails(t, newLake(t, Settings{}, m, tableOf(t, "y:long")).try("a"), "no column named x")
	l = newLake(t, Settings{AddColumns: true}, m, tableOf(t, "y:long", "y"))
	l.deliver("a")
	l.wantRows("y=null[0]")
}

func TestADeleteIsNeverAnOrdinaryRow(t *testing.T) {
	m := compiled(t, sinks.Mapping{Unwrap: "debezium"})
	events := []string{`{"op":"c","before":null,"after":{"id":1},"source":{}}`, `{"op":"d","before":{"id":1},"after":null,"source":{}}`}
	fails(t, newLake(t, Settings{}, m, nil).try(events...), "each new column in types")
	l := newLake(t, Settings{}, m, tableOf(t, "id:long"))
	l.deliver(events...)
	l.wantRefusals("is a delete")
	same(t, len(l.Warnings()), 1)
	l = newLake(t, Settings{AddColumns: true}, m, l.table)
	l.deliver(events...)
	l.wantRows("[1 c 0]", "[1 d 1]")
}

func TestARecordWithoutAMapping(t *testing.T) {
	l := newLake(t, Settings{PartitionBy: []string{"hours(timestamp)"}}, nil, nil)
	recs := recordsOf([]string{"\xff", ""})
	recs[0].Headers = []record.Header{{Key: []byte("a"), Value: []byte("\xfe")}, {Key: []byte("a")}}
	must(t, l.tryRecords(recs))
	l.wantRows("timestamp_hour=2024-06-10-06[t 0 0 1718000000000000 <null> \xff a a \xfe <null>]",
		"timestamp_hour=2024-06-10-06[t 0 1 1718000000000000 <null>  <null> <null>]")
}

func TestTheRecordsTimeIsNoField(t *testing.T) {
	l := newLake(t, Settings{PartitionBy: []string{"days(_timestamp)"}, AddColumns: true}, fields(t), nil)
	l.deliver(`{"timestamp":1,"_timestamp":2}`)
	l.wantRows("timestamp_day=2024-06-10[1 2 t 0 0 1718000000000000]")
}

func TestWrongSettings(t *testing.T) {
	for text, words := range map[string]string{
		"week(timestamp)": "expected a column", "bucket(0, key)": "expected a column", "days(3, timestamp)": "expected a column",
		"days(timestamp": "expected a column", "days(at)": "no column", "days(topic)": "does not support", "headers": "does not support",
		"days(timestamp);hour(timestamp)": "finer of the two",
	} {
		_, err := New(&Settings{PartitionBy: strings.Split(text, ";")}, sinks.Env{})
		fails(t, err, words)
	}
	for _, text := range []string{"", "text", "decimal(39,0)", "fixed[0]", "list<>", "list<int", "map<int>", "struct<a:int,A:int>"} {
		_, err := New(&Settings{Types: map[string]string{"value": text}}, sinks.Env{})
		fails(t, err, "types.value")
	}
	fails(t, newLake(t, Settings{PartitionBy: []string{"days(typo)"}}, fields(t), nil).try(`{"at":1}`), "correct the name")
}

func TestPreview(t *testing.T) {
	p := newLake(t, Settings{PartitionBy: []string{"days(at)", "_partition"}, AddColumns: true}, fields(t), nil).Preview()
	recs := recordsOf([]string{`{"at":"2024-06-10 01:00+02:00","x":null}`, `{"at":1718000000}`})
	line, _, _, err := p.Append(t.Context(), nil, &recs[0])
	must(t, err)
	same(t, string(line), "at_day=2024-06-09/kafka_partition=0/\tat=2024-06-09T23:00:00Z x=null _topic=\"t\" _kafka_partition=0 _offset=0\n")
	_, _, refused, _ := p.Append(t.Context(), nil, &recs[1])
	fails(t, refused, `unit = "s"`)
}

func TestNoValueAllocates(t *testing.T) {
	l := newLake(t, Settings{AddColumns: true}, fields(t),
		tableOf(t, "n:long,i:int,f:double,d:decimal(38,18),e:decimal(9,2),s:string,o:string,at:timestamptz,_topic:string",
			"days(at)", "bucket(16,n)", "truncate(2,s)"))
	b, err := l.bind(l.table)
	must(t, err)
	s, rows, packed := b.newShaper(), new(sinks.Rows), []byte(nil)
	recs := recordsOf([]string{`{"n":1000,"i":2,"f":1.5,"d":10,"e":1.25,"s":"abc","o":{"a":1},"at":"2024-06-10T06:00:00Z","x":null}`})
	same(t, testing.AllocsPerRun(100, func() {
		_, _ = sinks.ApplyAll(t.Context(), b.mapper, &recs[0], rows)
		_, _ = s.Shape(rows.List)
		packed, _ = s.Append(packed[:0], &rows.List[0])
		packed, err = b.schema.Append(packed, &rows.List[0])
	}), 0)
	must(t, err)
}
