package httpingest

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/gateway/internal/config"
	"forebay/receiver/httpin"
)

// webhook is a signed post. Each header is "Name: value".
type webhook struct {
	secret  config.Secret
	body    string
	headers []string
}

// The sums of GitHub and Standard Webhooks are their published examples. OpenSSL made the others.
var webhooks = map[config.SignatureScheme]webhook{
	config.SchemeGitHub: {"It's a Secret to Everybody", "Hello, World!", []string{
		"X-Hub-Signature-256: sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17",
	}},
	config.SchemeShopify: {"hush", `{"id":1}`, []string{"X-Shopify-Hmac-SHA256: VnKUjZsLuN5iZWjn5EntcBVCF9kMN43LglzCE1/GSeY="}},
	config.SchemeHMAC:    {"hush", `{"id":1}`, []string{"X-Own: VnKUjZsLuN5iZWjn5EntcBVCF9kMN43LglzCE1/GSeY="}},
	config.SchemeStripe: {"whsec_hush", `{"id":1}`, []string{
		"Stripe-Signature: t=1614265330,v1=" + strings.Repeat("0", 64) + ",v1=3022db1095d1e9f7bb7202c551ef8f58a4b0355e26c10808b403405dbccb6795,v0=00",
	}},
	config.SchemeStandard: {"whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", `{"test": 2432232314}`, []string{
		"webhook-id: msg_p5jXN8AQM9LWM0D4loKWxJek", "webhook-timestamp: 1614265330",
		"webhook-signature: v1a,AAAA v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
	}},
}

func TestSignedWebhooks(t *testing.T) {
	for scheme, hook := range webhooks {
		synctest.Test(t, func(t *testing.T) {
			table := &config.Signature{Scheme: scheme, Header: "x-own", Secrets: []config.Secret{"whsec_b2xk", hook.secret}}
			settings := httpin.Settings{Topics: []string{"events"}, MaxBodyBytes: 1024, Signature: signatureOf(table)}
			metrics, _ := httpin.NewMetrics(nil)
			h := &httpin.Handler{Memory: httpin.NewMemory(1 << 20), Metrics: metrics, Settings: func() httpin.Settings { return settings }}
			try := func(what string, taken bool, topic, body string, headers ...string) {
				t.Helper()
				stored := ""
				h.Send = func(_ context.Context, p *httpin.Post) httpin.Answer {
					stored = string(p.Values[0])
					return httpin.Answer{Outcome: httpin.Stored}
				}
				r, w := httptest.NewRequest(http.MethodPost, "/topics/"+topic, strings.NewReader(body)), httptest.NewRecorder()
				for _, header := range headers {
					name, value, _ := strings.Cut(header, ": ")
					r.Header.Set(name, value)
				}
				h.ServeHTTP(w, r)
				if taken != (stored == body) || taken == (w.Code == http.StatusUnauthorized) {
					t.Errorf("%s, %s: %d %s", scheme, what, w.Code, w.Body)
				}
			}
			timeless := scheme != config.SchemeStripe && scheme != config.SchemeStandard
			try("too early", timeless, "events", hook.body, hook.headers...)
			time.Sleep(time.Until(time.Unix(1614265330+300, 0)))
			try("just in time", true, "events", hook.body, hook.headers...)
			try("another body", false, "events", hook.body+" ", hook.headers...)
			try("another body and no such topic", false, "other", "a", hook.headers...)
			try("a header less", false, "events", hook.body, hook.headers[1:]...)
			try("no sum", false, "events", hook.body, settings.Signature.Header+": sha256=")
			try("an empty token", false, "events", hook.body, "Authorization: Bearer ")
			settings.Tokens = []string{"token"}
			try("a token instead", true, "events", hook.body, "Authorization: Bearer token")
			try("beside tokens", true, "events", hook.body, hook.headers...)
			time.Sleep(time.Second)
			try("too late", timeless, "events", hook.body, hook.headers...)
		})
	}
}
