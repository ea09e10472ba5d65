package mysql

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func TestLimitsOfGroups(t *testing.T) {
	if os.Getenv("FOREBAY_MYSQL_GROUPS") == "" {
		t.Skip("skipped: it starts two more servers; make e2e runs it")
	}
	t.Run("GroupReplication", func(t *testing.T) {
		server, start := testserver.GroupReplication(t)
		d := flavor(server).New(t)
		d.Exec(t, start...)
		d.Await(t, "SELECT 1 FROM performance_schema.replication_group_members WHERE member_state = 'ONLINE' AND NOT @@read_only")
		overTheLimit(t, d, groupLimit, "1048576")
	})
	t.Run("Galera", func(t *testing.T) {
		f := flavor(testserver.Galera(t))
		overTheLimit(t, f.New(t), galeraBytes, "1048576")
		overTheLimit(t, f.New(t), galeraRows, "100")
		overTheLimit(t, f.New(t), binlogLimit, "1048576")
	})
}

// overTheLimit: the sink warns, refuses no record, and delivers once its advice is followed.
func overTheLimit(t *testing.T, d *sqltest.DB, l limit, value string) {
	d.Exec(t, "SET GLOBAL "+l.name+" = "+value)
	built, err := sqlsink.NewServer(d.Config(d.Addr, d.Space, sqltest.Raw(), sinks.Env{}))
	sqltest.Must(t, err)
	defer func() { sqltest.Must(t, built.Close()) }()
	sink, size := built.(sqlsink.ServerSink), sqlsink.BatchSize{MaxBytes: 256 << 20}
	warnings, err := sink.Inspect(t.Context(), size)
	if len(warnings) != 1 || !strings.Contains(warnings[0], l.name+" = "+value) {
		t.Errorf("got %q, %v, want a warning of %s", warnings, err, l.name)
	}
	sink.KeepInspecting(func() sqlsink.BatchSize { return size })
	sqltest.Open(t, sink, 1, 1)
	if !slices.Equal(sink.Notices(), warnings) {
		t.Errorf("the open sink says %q, want %q", sink.Notices(), warnings)
	}
	size = sqlsink.BatchSize{MaxBytes: 1 << 20, MaxRecords: 100}
	recs := sqltest.Lines(slices.Repeat([]string{strings.Repeat("x", 10_000)}, 300)...)
	err = sink.Deliver(t.Context(), sinktest.NewBatch(1, 1, recs), func(_ context.Context, refused []record.Refusal) error {
		if len(refused) > 0 {
			t.Errorf("a good record is refused: %v", refused[0])
		}
		return nil
	})
	sqltest.Temporary(t, err)
	if left := sink.Notices(); len(left) > 0 {
		t.Errorf("with smaller batches, the sink still says %q", left)
	}
	d.Expect(t, "SELECT COUNT(*) FROM raw", "0")
	advised := regexp.MustCompile("SET GLOBAL " + l.name + ` = \d+`).FindString(record.Redact(err.Error()))
	if advised == "" {
		t.Fatalf("got %v, want advice on %s", err, l.name)
	}
	d.Exec(t, advised)
	sqltest.Deliver(t, sink, 1, 1, recs)
	d.Expect(t, "SELECT COUNT(*) FROM raw", "300")
}

func TestAnOldServerIsNamed(t *testing.T) {
	for version, old := range map[string]bool{
		"5.7.20-log": true, "8.0.22": true, "10.2.44-MariaDB": true,
		"8.0.23": false, "9.6.0": false, "5.5.5-10.11.6-MariaDB-0+deb12u1": false, "other": false,
	} {
		if got := tooOld(version); strings.Contains(got, version) != old || (!old && got != "") {
			t.Errorf("%s: got %q", version, got)
		}
	}
}

func TestTheAdvisedBatchFitsTheLimit(t *testing.T) {
	const raise = "sink: raise the server's limit"
	for most, want := range map[int64]string{4096: raise, 1 << 20: raise, 3 << 20: `= "1MiB"`, 150e6: `= "47MiB"`} {
		if got := groupLimit.warning(most, sqlsink.BatchSize{MaxBytes: 256 << 20}); !strings.Contains(got, want) {
			t.Errorf("%d: got %q, want %q", most, got, want)
		}
	}
}
