package hdfs

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"forebay/internal/base/auth/krb"
	"forebay/internal/base/setting"
	"forebay/sinks"
)

// sessionCookie stands in for a Kerberos ticket, for ten hours by default.
const sessionCookie = "hadoop.auth"

// login says who we are: by name, by password or by Kerberos.
type login struct {
	access *Access
	env    sinks.Env
	user   string

	mu sync.Mutex
	// sessions holds the cookie of each server.
	sessions map[string]*http.Cookie
}

func newLogin(a *Access, env sinks.Env) (*login, error) {
	user, err := a.userName()
	if err != nil {
		return nil, &sinks.SettingError{Key: "user", Err: err}
	}
	l := &login{access: a, env: env, user: user, sessions: map[string]*http.Cookie{}}
	if a.Kerberos != nil {
		if _, err := l.principal(); err != nil {
			return nil, &sinks.SettingError{Key: "kerberos", Err: err}
		}
	}
	return l, nil
}

func (l *login) password() string { return l.env.Secret("password", l.access.Password) }

func (l *login) principal() (*krb.Principal, error) {
	return krb.Load(&setting.SASL{User: l.user, Password: setting.Secret(l.password()), Kerberos: l.access.Kerberos}, "HTTP")
}

// name adds the user to a query, if the login is by name alone.
func (l *login) name(query url.Values) {
	if l.access.Kerberos == nil && l.access.Password == "" {
		query.Set("user.name", l.user)
	}
}

// sign adds the password, the session or a new ticket. afresh rules the session out.
func (l *login) sign(request *http.Request, afresh bool) error {
	if l.access.sendsPassword() {
		request.SetBasicAuth(l.user, l.password())
	}
	if l.access.Kerberos == nil {
		return nil
	}
	l.mu.Lock()
	session := l.sessions[request.URL.Host]
	l.mu.Unlock()
	if session != nil && session.Value != "" && !afresh {
		request.AddCookie(session)
		return nil
	}
	principal, err := l.principal()
	if err != nil {
		return err
	}
	header, err := principal.Negotiate(request.Context(), request.URL.Hostname())
	request.Header.Set("Authorization", header)
	return err
}

func (l *login) remember(answer *http.Response) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, cookie := range answer.Cookies() {
		if cookie.Name == sessionCookie {
			l.sessions[answer.Request.URL.Host] = cookie
		}
	}
}

// expired tells whether the server has refused a session, as it also does after its restart.
func (l *login) expired(answer *http.Response) bool {
	return answer.StatusCode == http.StatusUnauthorized && len(answer.Request.CookiesNamed(sessionCookie)) > 0
}

// refused explains a 401 or 403 that comes from in front of the file system.
func (l *login) refused(answer *http.Response) error {
	wants, advice := strings.ToLower(answer.Header.Get("WWW-Authenticate")), "check the user setting"
	switch {
	case l.access.Kerberos != nil:
		advice = "check that the clocks are synchronized and that nameNodes uses the host name in the server's principal"
	case strings.HasPrefix(wants, "negotiate"):
		advice = "the server requires Kerberos, so set user and kerberos.keytab"
	case strings.HasPrefix(wants, "basic") || l.access.sendsPassword():
		advice = "check the user and password settings"
	}
	return fmt.Errorf("authentication as %s failed (HTTP %d): %s", l.user, answer.StatusCode, advice)
}
