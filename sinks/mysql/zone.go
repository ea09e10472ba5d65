package mysql

import (
	"context"
	"time"

	"forebay/sinks/partition"
)

// readServerZone must run before the session has its own zone.
func (c *conn) readServerZone(ctx context.Context) error {
	// Some zones agree with UTC for half of the year.
	zones, err := c.Query(ctx, `SELECT IF(@@time_zone = 'SYSTEM', @@system_time_zone, @@time_zone) FROM DUAL
		WHERE NOW() <> UTC_TIMESTAMP() OR FROM_UNIXTIME(UNIX_TIMESTAMP() + 182 * 86400) <> UTC_TIMESTAMP() + INTERVAL 182 DAY`)
	if len(zones) > 0 {
		c.serverZone = zones[0][0]
	}
	return unlessRefused(err)
}

// setZone gives the session the offset that its zone has now. With the zone's name, no literal
// could reach the hour that is repeated in autumn. Connections that write no rows stay in UTC.
func (c *conn) setZone(ctx context.Context) (err error) {
	if c.zone == nil {
		if c.zone, err = partition.Zone(c.settings.TimeZone); err != nil {
			return err
		}
	}
	now := time.Now().In(c.zone)
	_, seconds := now.Zone()
	if offset := time.Duration(seconds) * time.Second; offset != c.offset {
		if err := c.Exec(ctx, "SET SESSION time_zone = ?", now.Format("-07:00")); err != nil {
			return err
		}
		c.offset = offset
	}
	return nil
}

// resetZone undoes setZone.
func (c *conn) resetZone(ctx context.Context) error {
	if c.offset == 0 {
		return nil
	}
	c.offset = 0
	return c.Exec(ctx, "SET SESSION time_zone = '+00:00'")
}
