package cli

import (
	"bytes"
	"database/sql"
	"fmt"
	"math/big"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// totalsExample is the configuration of docs/totals.md, with this harness's paths and broker.
func (d *harness) totalsExample() string {
	d.t.Helper()
	readme, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "totals.md"))
	if err != nil {
		d.t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```toml\n(.*?)```").FindAllStringSubmatch(string(readme), -1) {
		if !strings.Contains(block[1], "[sinks.popularity.sqlite]") {
			continue
		}
		if err := os.MkdirAll(d.path("forebay-out"), 0o750); err != nil {
			d.t.Fatal(err)
		}
		return strings.NewReplacer(
			"/var/lib", d.dir, "localhost:9092", d.kafka.ListenAddrs()[0], `"user-behavior-topic"`, `"clicks"`,
			"[node]\n", fmt.Sprintf("[wal]\nminFree = \"1MiB\"\nretention = \"1h\"\n[node]\nhttp = %q\n", d.address),
			`interval = "5s"`, `interval = "100ms"`,
		).Replace(block[1])
	}
	d.t.Fatal("the page has no example with the sink popularity")
	return ""
}

// runText is like run, but takes a whole configuration.
func (d *harness) runText(text string) (stop func()) {
	d.t.Helper()
	if err := os.WriteFile(d.path("forebay.toml"), []byte(text), 0o600); err != nil {
		d.t.Fatal(err)
	}
	return d.start()
}

// table reads two columns of a database; nil while it cannot be read.
func (d *harness) table(path, query string) map[string]string {
	db, err := sql.Open("sqlite", "file:"+path+"?mode=ro")
	if err != nil {
		return nil
	}
	defer func() { _ = db.Close() }()
	rows, err := db.QueryContext(d.t.Context(), query)
	if err != nil {
		return nil
	}
	defer func() { _ = rows.Close() }()
	all := map[string]string{}
	for rows.Next() {
		var key, value string
		if rows.Scan(&key, &value) != nil {
			return nil
		}
		all[key] = value
	}
	if rows.Err() != nil {
		return nil
	}
	return all
}

// The page's example gives exact totals for 10,000 lines with decimal minutes, across three
// restarts.
func TestPopularityExampleGivesExactTotals(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	rng := rand.New(rand.NewPCG(16, 2))
	totals := map[string]*big.Rat{}
	produce := func(n int) {
		records := make([]*kgo.Record, n)
		for i := range records {
			page, clicks, like := fmt.Sprint("page", rng.IntN(100)), 1+rng.IntN(5), rng.IntN(3)-1
			minutes := fmt.Sprintf("%.*f", 6+rng.IntN(3), 5*rng.Float64())
			if i == 0 {
				page, clicks, minutes, like = "page37", 5, "1.5119122", -1
			}
			records[i] = &kgo.Record{Topic: "clicks", Partition: int32(i % 2), Value: fmt.Appendf(nil, "%s|%d|%s|%d", page, clicks, minutes, like)}
			score, _ := new(big.Rat).SetString(minutes) // 0.8 × (clicks + minutes) + like
			score.Add(score, big.NewRat(int64(clicks), 1)).Mul(score, big.NewRat(8, 10)).Add(score, big.NewRat(int64(like), 1))
			if totals[page] == nil {
				totals[page] = new(big.Rat)
			}
			totals[page].Add(totals[page], score)
		}
		if err := d.cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	db := d.path("forebay-out/popularity.db")
	for round := 1; round <= 4; round++ {
		d.move()
		stop := d.runText(d.totalsExample())
		produce(2500)
		if round%2 == 1 { // stopped with lines on their way
			stop()
			continue
		}
		d.await("all lines to be applied", func() bool {
			return d.table(db, `SELECT 'rows', sum(rows) FROM forebay_ledger`)["rows"] == fmt.Sprint(2500*round)
		})
		stop()
	}
	want := map[string]string{}
	for page, total := range totals {
		want[page] = new(big.Rat).Mul(total, big.NewRat(1e9, 1)).RatString()
	}
	if diff := cmp.Diff(want, d.table(db, `SELECT page, score FROM popularity WHERE typeof(score) = 'integer'`)); diff != "" {
		t.Errorf("totals in billionths (-want +got):\n%s", diff)
	}
}

// `mapping test` reads the log of a running node, including the open batch.
func TestMappingTestReadsTheLog(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	sink := fmt.Sprintf("[sinks.files.file]\ndir = %q\nformat = \"raw\"\n[sinks.files.mapping]\nvalue = 'upper(value) + key + header(\"h\")'\n", d.path("files"))
	stop := d.run(sink)
	d.produce(0, "a")
	d.awaitSinks("idle", 2, "files")
	d.produce(1, "b")
	d.awaitSinks("idle", 3, "files")
	stop()
	change(t, d.path("forebay.toml"), func(text []byte) []byte { return bytes.Replace(text, []byte(`"100ms"`), []byte(`"1h"`), 1) })
	stop = d.start()
	d.produce(0, "c", "d")
	try := func(flags ...string) string {
		var out, errs bytes.Buffer
		args := append([]string{"mapping", "test", "-c", d.path("forebay.toml"), "--sink", "files"}, flags...)
		if code := (&program{out: &out, err: &errs}).run(bounded(t), args); code != exitOK {
			return errs.String()
		}
		return strings.Join(strings.Fields(out.String()), " ")
	}
	d.await("the newest records to be shown", func() bool { return try() == "Akv Bkv Ckv Dkv" })
	stop()
	for flags, want := range map[string]string{"--last 1": "Dkv", "--last 3": "Bkv Ckv Dkv", "--topic other": "has no records for sink files"} {
		if got := try(strings.Fields(flags)...); got != want && (flags != "--topic other" || !strings.Contains(got, want)) {
			t.Errorf("%s gave %q, want %q", flags, got, want)
		}
	}
}
