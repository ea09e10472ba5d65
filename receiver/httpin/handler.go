package httpin

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"forebay/internal/record"
)

const (
	// maxKey bounds an idempotency key, and maxRecordKey the key of the records, in bytes.
	maxKey       = 255
	maxRecordKey = 1024
	// headerTimeout bounds the arrival of a request's header, and writeTimeout that of an answer.
	headerTimeout = 10 * time.Second
	writeTimeout  = 10 * time.Second
	idleTimeout   = 2 * time.Minute
	maxHeader     = 16 << 10
)

// Settings are what a reload can change of a [Handler].
type Settings struct {
	// Topics lists the topics that may be posted to.
	Topics []string
	// Tokens lists the tokens. Without any, and without a Signature, everybody may post.
	Tokens []string
	// Signature lets a signed request in without a token. It may be nil.
	Signature *Signature
	// MaxBodyBytes bounds a body, before and after decompression.
	MaxBodyBytes int64
	// BodyTimeout bounds the arrival of a body.
	BodyTimeout time.Duration
	// Declared reads each body as its Content-Type declares, with its charset, quotes and header.
	Declared bool
	// Format is "lines", "json", "csv", "tsv" or "raw", for bodies whose Content-Type does not say
	// how to cut them. It may be "".
	Format string
	// KeepHeaders names the headers of a request that its records get. Credentials are left out.
	KeepHeaders []string
	// CSVObjects turns the rows of CSV and TSV into JSON objects. With nil they stay text.
	CSVObjects *CSVObjects
}

// Handler answers the requests to one receiver. A field is required unless it may be nil.
type Handler struct {
	Receiver string
	// Settings returns those in force. It is called for each request.
	Settings func() Settings
	// Send is [Router.Send].
	Send    func(context.Context, *Post) Answer
	Memory  *Memory
	Metrics *Metrics
	// NotReady says why the node cannot take posts, or returns "". It may be nil.
	NotReady func() string
	// Logger may be nil.
	Logger *slog.Logger
	// SawCSV is called for each stored body of CSV or TSV that has a header row. It must not block.
	// It may be nil.
	SawCSV func(CSVBody)

	notices     notices
	lastHeaders lastHeaders
}

// Server returns a server for the handler. It speaks only HTTP/1, so that a limit on its
// connections also limits its requests.
func (h *Handler) Server() *http.Server {
	if h.Metrics != nil {
		h.Metrics.expectRefusals(h.Receiver)
		h.Metrics.headerChanges.WithLabelValues(h.Receiver)
	}
	s := &http.Server{
		Handler: h, ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeader,
		WriteTimeout: writeTimeout, Protocols: new(http.Protocols),
	}
	s.Protocols.SetHTTP1(true)
	return s
}

// stored is the body of a 200 response.
type stored struct {
	Topic   string `json:"topic"`
	Records int    `json:"records"`
	// Partition and Offset name the first record. A POST without records has neither.
	Partition *int32 `json:"partition,omitempty"`
	Offset    *int64 `json:"offset,omitempty"`
	Repeated  bool   `json:"repeated"`
}

// refusal is any other answer.
type refusal struct {
	Reason string `json:"error"`
	// Stored is "no" or "unknown".
	Stored     string `json:"stored"`
	code       int
	retryAfter time.Duration
}

func (r *refusal) Error() string { return r.Reason }

func refuse(code int, format string, args ...any) *refusal {
	return &refusal{Reason: fmt.Sprintf(format, args...), Stored: "no", code: code}
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	began, settings, control := time.Now(), h.Settings(), http.NewResponseController(w)
	// The deadline also bounds the server's own reading of a body that is refused unread. The
	// server lifts it at the end of the body.
	_ = control.SetReadDeadline(began.Add(settings.BodyTimeout))
	_ = control.SetWriteDeadline(began.Add(settings.BodyTimeout + writeTimeout))
	if isProbe(r) {
		h.probe(w)
		return
	}
	ok, refused := h.post(r, &settings)
	var answer any = ok
	code, header := http.StatusOK, w.Header()
	if refused != nil {
		answer, code = refused, refused.code
		h.report(r, refused)
		refused.Reason = record.Reveal(refused.Reason)
	}
	switch code {
	case http.StatusOK:
		h.Metrics.seconds.WithLabelValues(h.Receiver).Observe(time.Since(began).Seconds())
		if ok.Repeated {
			h.Metrics.repeats.WithLabelValues(h.Receiver).Inc()
		}
	case http.StatusUnauthorized:
		header.Set("WWW-Authenticate", "Bearer")
		header.Add("WWW-Authenticate", `Basic realm="forebay"`) // some clients wait to be asked
	case http.StatusMethodNotAllowed:
		header.Set("Allow", "POST, PUT")
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		header.Set("Retry-After", strconv.Itoa(int(max(1, (refused.retryAfter+time.Second-1)/time.Second))))
	}
	h.Metrics.requests.WithLabelValues(h.Receiver, strconv.Itoa(code)).Inc()
	header.Set("Content-Type", "application/json")
	header.Set("X-Content-Type-Options", "nosniff")
	_ = control.SetWriteDeadline(time.Now().Add(writeTimeout))
	if expectsProxy(r, &settings) {
		answerAsProxy(w, r, ok, refused)
		return
	}
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(answer) // a client that is gone repeats its POST
}

func (h *Handler) post(r *http.Request, settings *Settings) (*stored, *refusal) {
	// The post keeps its memory until it has an outcome, even if its client has gone. A client
	// that has closed only its sending side ends the context too, and still waits for the answer.
	r = r.WithContext(context.WithoutCancel(r.Context()))
	memory := &share{of: h.Memory}
	defer memory.release()
	if refused := authorize(r, settings, memory); refused != nil {
		return nil, refused
	}
	p := &Post{Receiver: h.Receiver}
	q, refused := address(r, settings, p)
	if refused != nil {
		return nil, refused
	}
	key, refused := idempotencyKey(r.Header)
	if refused != nil {
		return nil, refused
	}
	body, refused := memory.body(r, settings.MaxBodyBytes)
	if refused != nil {
		return nil, refused
	}
	text, refused := memory.records(r.Context(), q, body, p)
	if refused != nil {
		return nil, refused
	}
	h.notice(q, text, p)
	switch {
	case len(p.Values) == 0:
		return &stored{Topic: p.Topic}, nil
	case int64(p.size()) > settings.MaxBodyBytes && !h.shedAttributes(p, settings):
		return nil, tooLarge("the request body, with the headers and key added to each record,", settings.MaxBodyBytes)
	case key != "":
		p.SetKey(key)
	}
	answer := h.Send(r.Context(), p)
	for _, earlier := range q.how.objects.earlierSettings() {
		if answer.Outcome != KeyInUse {
			break
		}
		repeat, refused := memory.withDigestUnder(r.Context(), earlier, *q, body, p)
		if refused == nil {
			answer = h.Send(r.Context(), repeat)
		} else if refused.code == http.StatusTooManyRequests {
			return nil, refused
		}
	}
	// A repeat counts too, because its original may have had no answer.
	if answer.Outcome == Stored || answer.Outcome == Repeated {
		h.noticeCSV(q, text, p.Topic, answer)
	}
	return result(p, answer)
}

// result turns an outcome into the answer for the client.
func result(p *Post, a Answer) (*stored, *refusal) {
	refused := &refusal{Reason: a.Reason, Stored: "no", code: http.StatusServiceUnavailable, retryAfter: a.RetryAfter}
	switch a.Outcome {
	case Stored, Repeated:
		return &stored{Topic: p.Topic, Records: len(p.Values), Partition: &a.Partition, Offset: &a.First, Repeated: a.Outcome == Repeated}, nil
	case KeyInUse:
		refused.code = http.StatusUnprocessableEntity
	case Limited:
		refused.code = http.StatusTooManyRequests
	case Unavailable, NoLeader:
	case Unknown:
		refused.Stored = "unknown"
		if p.Keyed {
			refused.Reason += ": retry the request with the same Idempotency-Key, and the records will be stored only once"
		} else {
			refused.Reason += ": retrying may store the records twice, because the request had no Idempotency-Key"
		}
	}
	return nil, refused
}
