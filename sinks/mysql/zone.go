package mysql

import (
	"context"
	"time"

	"forebay/sinks/partition"
)

// checkZone warns of a server outside UTC. It must run before the session has its own zone.
func (c *conn) checkZone(ctx context.Context) error {
	if c.settings.TimeZone != "" || c.env.Logger == nil || c.zoneChecked.Load() {
		return nil
	}
	// Some zones agree with UTC for half of the year.
	zones, err := c.Query(ctx, `SELECT IF(@@time_zone = 'SYSTEM', @@system_time_zone, @@time_zone) FROM DUAL
		WHERE NOW() <> UTC_TIMESTAMP() OR FROM_UNIXTIME(UNIX_TIMESTAMP() + 182 * 86400) <> UTC_TIMESTAMP() + INTERVAL 182 DAY`)
	if err == nil && !c.zoneChecked.Swap(true) && len(zones) > 0 {
		c.env.Logger.Warn("the database server's time zone is not UTC but the sink uses UTC, "+
			"so CURRENT_TIMESTAMP yields a different local time for the sink than for other clients: "+
			`set mysql.timeZone to the server's time zone, or to "UTC" to keep this behavior`, "zone", zones[0][0])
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
