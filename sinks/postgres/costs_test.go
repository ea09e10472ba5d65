package postgres

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

type cost struct{ roundTrips, statements int }

// meter relays connections, and counts the server's responses.
type meter struct {
	mu    sync.Mutex
	total cost
}

// newMeter puts a meter between new sinks and the server.
func newMeter(t *testing.T, d *sqltest.DB) *meter {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	sqltest.Must(t, err)
	d.Addr = listener.Addr().String()
	m := new(meter)
	var work sync.WaitGroup
	work.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", d.Server.Addr)
			if err != nil {
				t.Error(err)
				return
			}
			work.Go(func() {
				defer func() { _ = server.Close() }()
				_, _ = io.Copy(server, client)
			})
			work.Go(func() {
				defer func() { _ = client.Close() }()
				m.relayResponses(client, bufio.NewReader(server))
			})
			context.AfterFunc(t.Context(), func() { _ = client.Close() })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		work.Wait()
	})
	return m
}

func (m *meter) relayResponses(client io.Writer, server *bufio.Reader) {
	const commandComplete, readyForQuery = 'C', 'Z'
	out := bufio.NewWriter(client)
	for {
		header, err := server.Peek(5)
		if err != nil {
			return
		}
		m.mu.Lock()
		switch header[0] {
		case commandComplete:
			m.total.statements++
		case readyForQuery:
			m.total.roundTrips++
		}
		m.mu.Unlock()
		if _, err := io.CopyN(out, server, 1+int64(binary.BigEndian.Uint32(header[1:]))); err != nil {
			return
		}
		if server.Buffered() == 0 && out.Flush() != nil {
			return
		}
	}
}

// measure returns the cost of one batch.
func (m *meter) measure(t *testing.T, feed *sqltest.Feed, records string) cost {
	t.Helper()
	m.mu.Lock()
	m.total = cost{}
	m.mu.Unlock()
	feed.Next(t, records)
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.total
}

// costs: the round trips of a batch do not grow with its tables.
func costs(t *testing.T, d *sqltest.DB) {
	const tables = 20
	all := d.ManyTables(t, tables)
	ten := strings.Join(strings.Fields(all)[:10], " ")
	m := newMeter(t, d)
	for i, c := range []struct {
		name    string
		target  sqlsink.Target
		records string
		want    cost
	}{
		{"one table, insert", into("t0"), "1,1", cost{7, 14}},
		{"one table, upsert", sqltest.ByID("t1"), "1,1", cost{8, 18}},
		{"ten tables, upsert", sqltest.ByID(sqltest.ScriptTable), ten, cost{8, 18 + 9*3}},
		{"all tables, insert", into(sqltest.ScriptTable), all, cost{7, 14 + (tables - 1)}},
		{"all tables, upsert", sqltest.ByID(sqltest.ScriptTable), all, cost{8, 18 + (tables-1)*3}},
	} {
		feed := &sqltest.Feed{Sink: d.Scripted(t, c.target, "id", "v")}
		withNewKeys := func() string {
			return strings.ReplaceAll(c.records, ",", fmt.Sprintf("%d%d,", i, feed.Seq))
		}
		feed.Next(t, withNewKeys())
		if got := m.measure(t, feed, withNewKeys()); got != c.want {
			t.Errorf("%s: a batch cost %+v, want %+v", c.name, got, c.want)
		}
		sqltest.Must(t, feed.Sink.Close())
		d.Exec(t, "DELETE FROM forebay_lanes", "DELETE FROM forebay_ledger")
	}
}
