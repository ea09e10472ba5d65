package httpclient

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// ErrTooLarge means that a body exceeds its limit.
var ErrTooLarge = errors.New("the response body is too large")

// ReadBody reads at most limit bytes. With an error, it also returns what it has read.
func ReadBody(response *http.Response, limit int64) ([]byte, error) {
	if response.Body == http.NoBody {
		return nil, nil
	}
	body := bytes.NewBuffer(make([]byte, 0, min(response.ContentLength, limit)+bytes.MinRead))
	n, err := body.ReadFrom(io.LimitReader(response.Body, limit+1))
	if n > limit {
		return body.Bytes()[:limit], fmt.Errorf("%w: the limit is %d bytes", ErrTooLarge, limit)
	}
	return body.Bytes(), err
}
