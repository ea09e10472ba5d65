package mysql

import (
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/sqlsink/sqltest"
)

// refusingServer greets one client with an error. With the number 0 it hangs up.
func refusingServer(t *testing.T, number uint16, message string) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	sqltest.Must(t, err)
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	t.Cleanup(func() { _ = listener.Close() })
	serving.Go(func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		if number != 0 {
			packet := binary.LittleEndian.AppendUint32(nil, uint32(3+len(message)))
			packet = binary.LittleEndian.AppendUint16(append(packet, 0xff), number)
			_, _ = conn.Write(append(packet, message...))
		}
		_ = conn.Close()
	})
	return listener.Addr().String()
}

func TestAFailedConnectionGivesItsCauseFirst(t *testing.T) {
	wants := map[string]string{
		refusingServer(t, errNoDatabase, "Unknown database 'shop'"): "Unknown database 'shop' (error 1049). Create the database, or correct the database name",
		refusingServer(t, errNoLogin, "Access denied for user 'u'"): "Access denied for user 'u' (error 1045). Check the user name and password,",
		refusingServer(t, errNoAccess, "Access denied to 'shop'"):   "Access denied to 'shop' (error 1044). Correct the database name, or grant",
		refusingServer(t, 0, ""):                                    "the server closed the connection. Check that the database listens on this port",
		// No resolver is asked for a name with an empty label.
		"db..shop:3306": "no such host. Correct the host name",
	}
	gone, err := net.Listen("tcp", "127.0.0.1:0")
	sqltest.Must(t, err)
	sqltest.Must(t, gone.Close())
	wants[gone.Addr().String()] = "connection refused. Check the host and port"
	for address, want := range wants {
		err := connect(t, &Settings{DSN: setting.Secret("u:hush@tcp(" + address + ")/shop"), Target: sqltest.Raw()}, sinks.Env{})
		sqltest.Temporary(t, err)
		if want = "cannot connect to " + address + ": " + want; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("\n got %v\nwant %s", err, want)
		}
	}
}
