package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"forebay/internal/api"
	"forebay/internal/record"
)

// maxBody bounds the body of a request, in bytes.
const maxBody = 1 << 20

// jsonType is the content type of all answers that may quote a record.
const jsonType = "application/json"

// endpoint is a handler that returns its answer: a body for JSON, or an error.
type endpoint func(r *http.Request) (any, error)

// ServeHTTP implements http.Handler.
func (e endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	limited := *r // a handler must not change the server's request
	limited.Body = http.MaxBytesReader(w, r.Body, maxBody)
	body, err := e(&limited)
	if err != nil {
		fail(w, err)
		return
	}
	answer(w, http.StatusOK, body)
}

// withBody makes an endpoint that takes exactly one JSON value, without unknown fields.
func withBody[T any](serve func(r *http.Request, body T) (any, error)) endpoint {
	return func(r *http.Request) (any, error) {
		var body T
		d := json.NewDecoder(r.Body)
		d.DisallowUnknownFields()
		err := d.Decode(&body)
		if err == nil && d.More() {
			err = errors.New("expected a single JSON value, but found more than one")
		}
		if err != nil {
			return nil, invalid("cannot parse the request body: " + err.Error())
		}
		return serve(r, body)
	}
}

func invalid(words string) error { return fmt.Errorf("%w: %s", api.ErrInvalid, words) }

func fail(w http.ResponseWriter, err error) {
	answer(w, statusOf(err), api.Problem{Error: api.OneLine(err), NothingToDo: errors.Is(err, api.ErrNothingToDo)})
}

func statusOf(err error) int {
	status := http.StatusInternalServerError
	for known, code := range map[error]int{
		api.ErrNotFound: http.StatusNotFound, api.ErrAlone: http.StatusNotFound, api.ErrConflict: http.StatusConflict, record.ErrRefused: http.StatusConflict,
		api.ErrNotLeader: http.StatusServiceUnavailable, record.ErrLeadLost: http.StatusServiceUnavailable,
		api.ErrInvalid: http.StatusBadRequest, record.ErrReleased: http.StatusGone,
	} {
		if errors.Is(err, known) {
			status = code
		}
	}
	return status
}

func answer(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", jsonType)
	w.WriteHeader(status)
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(body)
}
