package mysql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"

	"forebay/sinks/sqlsink"
)

// limit is a setting of the server that bounds a transaction.
type limit struct {
	name string
	// needs is the setting without which the limit has no effect.
	needs string
	// lifted is the value that allows the most.
	lifted string
}

var (
	groupLimit  = limit{"group_replication_transaction_size_limit", "group_replication_group_name", "0"}
	binlogLimit = limit{"max_binlog_cache_size", "log_bin", "18446744073709547520"}
	galeraBytes = limit{"wsrep_max_ws_size", "wsrep_on", "2147483647"}
	galeraRows  = limit{"wsrep_max_ws_rows", "wsrep_on", "0"}

	limits = []limit{groupLimit, binlogLimit, galeraBytes, galeraRows}
)

// headroom is the factor by which an advised batch stays below a limit. The server logs an updated
// row twice, and a batch may exceed its bound.
const headroom = 3

var _ sqlsink.Inspector = (*conn)(nil)

// InspectsServer implements [sqlsink.InspectingDialect].
func (*dialect) InspectsServer() {}

// Inspect implements [sqlsink.Inspector].
func (c *conn) Inspect(ctx context.Context, size sqlsink.BatchSize) (warnings []string, err error) {
	if old := tooOld(c.version); old != "" {
		warnings = append(warnings, old)
	}
	var names []string
	for _, l := range limits {
		names = append(names, l.name, l.needs)
	}
	rows, err := c.Query(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('"+strings.Join(names, "','")+"')")
	values := map[string]string{}
	for _, row := range rows {
		values[row[0]] = row[1]
	}
	for _, l := range limits {
		most, err := strconv.ParseInt(values[l.name], 10, 64)
		if err != nil || most == 0 || values[l.needs] == "" || values[l.needs] == "OFF" {
			continue
		}
		if warning := l.warning(most, size); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return warnings, unlessRefused(err)
}

// warning returns "" unless a batch of this size may exceed most, the limit's value.
func (l limit) warning(most int64, size sqlsink.BatchSize) string {
	bound, advised, form := size.MaxBytes, most/headroom>>20, `"%dMiB"`
	if l == galeraRows {
		bound, advised, form = size.MaxRecords, most/headroom, "%d"
	}
	if bound != 0 && bound <= most {
		return ""
	}
	advice := fmt.Sprintf("set %s = "+form+", or raise the server's limit", l.key(), advised)
	if advised == 0 {
		advice = "raise the server's limit, because even the smallest " + l.key() + " does not leave enough headroom"
	}
	return fmt.Sprintf("%s allows batches that exceed the server's %s = %d, so a large batch would block the sink: %s", l.key(), l.name, most, advice)
}

// key names the key that keeps batches below the limit.
func (l limit) key() string {
	if l == galeraRows {
		return "batch.maxRecords"
	}
	return "batch.maxBytes"
}

func (l limit) advice() string {
	return fmt.Sprintf("the server's %s and will be retried: run SET GLOBAL %s = %s on the server; "+
		"lowering %s affects only batches that have not been cut yet", l.name, l.name, l.lifted, l.key())
}

// adviseLimit returns "" unless the error is about a transaction that is too large. Galera has no
// numbers of its own for that.
func adviseLimit(e *mysql.MySQLError) string {
	const exceeds = "the batch exceeds "
	switch general := e.Number == 1105 || e.Number == 1180; {
	case e.Number == 1197:
		return exceeds + binlogLimit.advice()
	case e.Number == 3100 && strings.Contains(e.Message, "before_commit"):
		// A member that has left its group gives the same error.
		return "unless the server's error log shows another cause, " + exceeds + groupLimit.advice()
	case general && strings.Contains(e.Message, galeraRows.name):
		return exceeds + galeraRows.advice()
	case general && strings.Contains(e.Message, "writeset size"):
		return exceeds + galeraBytes.advice()
	}
	return ""
}

// tooOld returns "" unless a server of this VERSION() lacks invisible columns. Such a server is
// not refused, because it can fill tables that exist.
func tooOld(version string) string {
	product, oldest, is := "MySQL", []int{8, 0, 23}, make([]int, 3)
	if strings.Contains(version, "MariaDB") {
		product, oldest, version = "MariaDB", []int{10, 3, 3}, strings.TrimPrefix(version, "5.5.5-")
	}
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &is[0], &is[1], &is[2]); err != nil || slices.Compare(is, oldest) >= 0 {
		return ""
	}
	return fmt.Sprintf("%s %s is too old for some of the tables that the sink creates: upgrade to %d.%d.%d or later, or create the tables yourself",
		product, version, oldest[0], oldest[1], oldest[2])
}
