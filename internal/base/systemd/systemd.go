// Package systemd reports the state of the process to a service manager, using the sd_notify(3)
// protocol. It also explains how a unit's sandbox restricts access to a path. The package keeps no
// state, and all methods are safe for concurrent use.
package systemd

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"
)

// sendTimeout bounds the wait for a manager that does not read its socket.
const sendTimeout = 5 * time.Second

// maxStatus keeps a message below the 4,096 bytes at which systemd drops it whole.
const maxStatus = 1000

// Manager is the service manager that started this process. The zero value means that none did.
type Manager struct {
	// Socket is the path of a datagram socket, or its abstract name after an "@".
	Socket string
	// Watchdog is how long the manager waits for [Manager.Alive] before it ends the process. 0
	// means that it does not watch.
	Watchdog time.Duration
}

// FromEnvironment reads the variables that systemd sets for a service of Type=notify.
func FromEnvironment() Manager {
	m := Manager{Socket: os.Getenv("NOTIFY_SOCKET")}
	if pid := os.Getenv("WATCHDOG_PID"); pid != "" && pid != strconv.Itoa(os.Getpid()) {
		return m // the watchdog is that of a parent
	}
	if limit, err := time.ParseDuration(os.Getenv("WATCHDOG_USEC") + "us"); err == nil {
		m.Watchdog = max(limit, 0)
	}
	return m
}

// Ready says that the start is over. `systemctl start` returns then.
func (m Manager) Ready() error { return m.send("READY=1") }

// Alive feeds the watchdog, and sets the line that `systemctl status` shows.
func (m Manager) Alive(status string) error {
	status = strings.Join(strings.Fields(status), " ") // a line end would begin another field
	if len(status) > maxStatus {
		status = status[:maxStatus] + "…"
	}
	message := "STATUS=" + strings.ToValidUTF8(status, "")
	if m.Watchdog > 0 {
		message += "\nWATCHDOG=1"
	}
	return m.send(message)
}

// Stopping says that the process is ending, and asks for at least the given time to do so.
func (m Manager) Stopping(within time.Duration) error {
	return m.send(fmt.Sprintf("STOPPING=1\nEXTEND_TIMEOUT_USEC=%d", within.Microseconds()))
}

// send connects for each message, because systemd recreates its socket when it is upgraded.
func (m Manager) send(message string) error {
	if m.Socket == "" {
		return nil
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: m.Socket, Net: "unixgram"})
	if err != nil {
		return fmt.Errorf("connecting to NOTIFY_SOCKET: %w", err)
	}
	defer func() { _ = conn.Close() }()
	if err = conn.SetWriteDeadline(time.Now().Add(sendTimeout)); err == nil {
		_, err = conn.Write([]byte(message))
	}
	if err != nil {
		return fmt.Errorf("writing to NOTIFY_SOCKET: %w", err)
	}
	return nil
}
