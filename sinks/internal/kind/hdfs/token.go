package hdfs

import (
	"sync"
	"time"
)

// tokenReuse is far below the life of a token, which is a day by default.
const tokenReuse = 10 * time.Minute

// delegation keeps the token from a redirect. With Kerberos, a NameNode issues one for each
// transfer that brings none, and holds them all in memory.
type delegation struct {
	mu    sync.Mutex
	token string
	since time.Time
}

// get returns a recent token, or "".
func (d *delegation) get() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.since) > tokenReuse {
		return ""
	}
	return d.token
}

func (d *delegation) set(token string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.token, d.since = token, time.Now()
}
