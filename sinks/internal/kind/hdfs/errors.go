package hdfs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"forebay/internal/base/httpclient"
	"forebay/sinks/store"
)

var (
	errNoWebHDFS = errors.New("the server is not a WebHDFS endpoint: nameNodes must list the HTTP address of a NameNode (usually port 9870), HttpFS or Knox")
	errBrokeOff  = errors.New("the transfer was interrupted")

	errAltersPaths = errors.New(`cannot deliver a file whose path contains &, <, >, " or ', because this release of HttpFS alters those characters: ` +
		"list the NameNodes in nameNodes, or use another release of HttpFS")
)

// remoteError is an exception of Hadoop. Its message may name a file.
type remoteError struct {
	Exception string `json:"exception"`
	Message   string `json:"message"`
}

// advice says what to do about an exception. DataNodes and HttpFS wrap the NameNode's exceptions
// in others, so the message counts too.
var advice = []struct{ sign, text string }{
	{"state standby", "list every NameNode in nameNodes"},
	{"safe mode", "delivery will resume when the NameNode leaves safe mode"},
	{"DiskSpace quota", "increase the quota or delete files; each open file counts as a full block"},
	{"NameSpace quota", "increase the quota or delete files; set gather to create fewer files"},
	{"directory item limit", "set path to spread the files over several folders, and set gather to create fewer files"},
	{"encryption zone", "dir and stateDir must be in the same encryption zone"},
	{"not authenticated by filter", "the Hadoop web server does not verify Kerberos tickets; set hadoop.http.authentication.type = kerberos on that server"},
	{"Permission denied", "create the directory and assign it to the user with `hdfs dfs -mkdir -p` and `hdfs dfs -chown`, or configure a different user"},
}

func (e *remoteError) Error() string {
	message, _, _ := strings.Cut(e.Message, "\n\tat ") // Java's stack
	text := fmt.Sprintf("HDFS returned %s: %.400s", e.Exception, strings.Join(strings.Fields(message), " "))
	for _, a := range advice {
		if strings.Contains(message, a.sign) {
			return strings.TrimSuffix(text, ".") + ": " + a.text
		}
	}
	return text
}

// Is counts only Hadoop's own word as a missing file. A bare 404 may come from any server.
func (e *remoteError) Is(target error) bool {
	return target == store.ErrNotFound && e.Exception == "FileNotFoundException"
}

// inactive tells whether another NameNode might serve. One that starts asks for a retry.
func (e *remoteError) inactive() bool {
	switch e.Exception {
	case "StandbyException", "ObserverRetryOnActiveException":
		return true
	case "RetriableException":
		return !strings.Contains(e.Message, "safe mode")
	case "SecurityException":
		return strings.Contains(e.Message, "StandbyException")
	}
	return e.Message == "Namesystem has not been initialized yet."
}

// failure explains an answer. It quotes no page, because those repeat the request's address.
func failure(answer *http.Response, l *login) error {
	body, _ := httpclient.ReadBody(answer, maxAnswer)
	var said struct{ RemoteException *remoteError }
	switch status := answer.StatusCode; {
	case json.Unmarshal(body, &said) == nil && said.RemoteException != nil:
		return said.RemoteException
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return l.refused(answer)
	case bytes.Contains(body, []byte("Hadoop IPC port")):
		return errors.New("the address is Hadoop's RPC port: nameNodes must list dfs.namenode.http-address, usually port 9870")
	case status == http.StatusNotFound || status < http.StatusBadRequest:
		return fmt.Errorf("unexpected HTTP status %d: %w", status, errNoWebHDFS)
	default:
		return fmt.Errorf("%s responded with HTTP %d %s", answer.Request.URL.Host, status, http.StatusText(status))
	}
}

// redacted marks an error about a temporary file, whose name quotes no record.
func redacted(err error) error {
	if err == nil {
		return nil
	}
	return &store.NamelessError{Err: err}
}

// redactedUnlessRemote marks an error about a batch's file, unless Hadoop wrote its text.
func redactedUnlessRemote(err error) error {
	if _, remote := errors.AsType[*remoteError](err); remote {
		return err
	}
	return redacted(err)
}
