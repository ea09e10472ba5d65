package setting_test

import (
	"testing"
	"time"

	"forebay/internal/base/setting"
)

func TestUnitsReadWhatTheyWrite(t *testing.T) {
	for _, c := range []struct {
		size setting.Size
		want string
	}{
		{0, "0"},
		{1, "1B"},
		{1 << 10, "1KiB"},
		{1536, "1536B"},
		{256 << 20, "256MiB"},
		{50 << 30, "50GiB"},
		{1 << 40, "1TiB"},
	} {
		if got := c.size.String(); got != c.want {
			t.Errorf("%d: got %s, want %s", int64(c.size), got, c.want)
		}
	}
	for _, c := range []struct {
		duration time.Duration
		want     string
	}{
		{0, "0s"},
		{20 * time.Millisecond, "20ms"},
		{5 * time.Second, "5s"},
		{90 * time.Second, "1m30s"},
		{time.Minute, "1m"},
		{10 * time.Minute, "10m"},
		{24 * time.Hour, "24h"},
		{20 * time.Hour, "20h"},
	} {
		if got := setting.Duration(c.duration).String(); got != c.want {
			t.Errorf("%v: got %s, want %s", c.duration, got, c.want)
		}
	}
}
