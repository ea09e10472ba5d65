package registry

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"
)

// Layouts of times. The digits are fixed, so that the texts of one field sort by time.
const (
	layoutMillis = "2006-01-02T15:04:05.000"
	layoutMicros = layoutMillis + "000"
	layoutNanos  = layoutMicros + "000"
)

// The first and the last second of the years 1 to 9999, which RFC 3339 can write.
const firstSecond, lastSecond = -62_135_596_800, 253_402_300_799

const secondsPerDay = 24 * 60 * 60

// maxDecimalBytes and maxPlaces bound a decimal. Writing its digits takes quadratic time.
const maxDecimalBytes, maxPlaces = 416, 1000

// timeText gives the text of an Avro int or long with a logical type of time. Other numbers stay
// as they are, and so do those outside the years 1 to 9999, which often stand for "never".
func timeText(logical string, n int) any {
	what, unit, _ := strings.Cut(strings.TrimPrefix(logical, "local-"), "-")
	perSecond, layout := 1, time.DateOnly
	switch unit {
	case "millis":
		perSecond, layout = 1e3, layoutMillis
	case "micros":
		perSecond, layout = 1e6, layoutMicros
	case "nanos":
		perSecond, layout = 1e9, layoutNanos
	}
	seconds, nanos := n/perSecond, n%perSecond*(1e9/perSecond)
	if nanos < 0 {
		seconds, nanos = seconds-1, nanos+1e9
	}
	switch {
	case what == "date" && n == int(int32(n)):
		seconds *= secondsPerDay
	case what == "time" && n >= 0 && seconds < secondsPerDay:
		layout = layout[len("2006-01-02T"):]
	case what != "timestamp":
		return n
	}
	if seconds < firstSecond || seconds > lastSecond {
		return n
	}
	text := time.Unix(int64(seconds), int64(nanos)).UTC().Format(layout)
	if strings.HasPrefix(logical, "timestamp") {
		return text + "Z"
	}
	return text
}

// decimalText writes a number in big-endian two's complement, divided by 10^places.
func decimalText(unscaled string, places int, host Host) (any, error) {
	if len(unscaled) > maxDecimalBytes || places > maxPlaces || places < -maxPlaces {
		return nil, fmt.Errorf("a decimal has more than %d digits", maxPlaces)
	}
	if err := host.Pay(3*len(unscaled) + max(places, -places)); err != nil {
		return nil, err
	}
	n := new(big.Int).SetBytes([]byte(unscaled))
	sign := ""
	if unscaled != "" && unscaled[0] >= 0x80 {
		sign = "-"
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))), n)
	}
	digits := n.String()
	switch {
	case places <= 0 && digits == "0":
		return digits, nil
	case places <= 0:
		return sign + digits + strings.Repeat("0", -places), nil
	}
	digits = strings.Repeat("0", max(0, places+1-len(digits))) + digits
	return sign + digits[:len(digits)-places] + "." + digits[len(digits)-places:], nil
}

func uuidText(raw string) string {
	h := hex.EncodeToString([]byte(raw))
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}

// bytesText gives bytes as base64, so that every decoded value can be written as JSON.
func bytesText(raw string, host Host) (any, error) {
	if err := host.Pay(base64.StdEncoding.EncodedLen(len(raw))); err != nil {
		return nil, err
	}
	return base64.StdEncoding.EncodeToString([]byte(raw)), nil
}

// widen gives the float64 with the shortest digits of f: 1.1, not 1.100000023841858.
func widen(f float32) float64 {
	wide, _ := strconv.ParseFloat(strconv.FormatFloat(float64(f), 'g', -1, 32), 64)
	return wide
}
