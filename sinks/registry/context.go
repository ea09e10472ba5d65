package registry

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// defaultContext holds the subjects that name no context.
const defaultContext = "."

// ContextOf returns the context that a subject names: ".shop" for ":.shop:orders-value". It is ""
// if the subject names none.
func ContextOf(subject string) string {
	if !strings.HasPrefix(subject, ":.") {
		return ""
	}
	name, _, _ := strings.Cut(subject[1:], ":")
	return name
}

// qualify puts a subject into a context, unless it names its own.
func qualify(subject, context string) string {
	if context == defaultContext || ContextOf(subject) != "" {
		return subject
	}
	return ":" + context + ":" + subject
}

// lookup is a request for one schema.
type lookup struct {
	// what names the schema in messages.
	path, what string
	// context is that of the schema's references, unless they name their own.
	context string
	// ofColumns marks the schema that gives a sink its columns.
	ofColumns bool
}

// in asks for an id within the whole context, not within a subject. A topic may have records of
// many subjects.
func (r Ref) in(context string) lookup {
	l := lookup{path: "/schemas/ids/" + r.String(), what: "schema ID " + r.String(), context: context}
	if r.ByGUID {
		l.path = "/schemas/guids/" + r.String()
	} else if context != defaultContext {
		l.path += "?subject=" + url.QueryEscape(qualify("", context))
		l.what += fmt.Sprintf(" in context %q", context)
	}
	return l
}

// in includes soft-deleted versions. Old records still need them.
func (r reference) in(context string) lookup {
	subject := qualify(r.Subject, context)
	if own := ContextOf(subject); own != "" {
		context = own
	}
	return lookup{
		path: fmt.Sprintf("/subjects/%s/versions/%d?deleted=true", url.PathEscape(subject), r.Version),
		what: fmt.Sprintf("version %d of subject %q", r.Version, subject), context: context,
	}
}

func hasContextInURL(urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return strings.Contains(u, "/contexts/") })
}

// checkContext objects to a subject that the registry has found in another context. It searches
// them all for a subject, but not for an id. So the records would get other schemas.
func (c *Client) checkContext(asked lookup, subject string) error {
	if found := ContextOf(subject); found != "" && found != asked.context && !hasContextInURL(c.server.settings.URLs) {
		return fmt.Errorf("has %s only in context %q, which uses separate schema IDs: set subject = %q", asked.what, found, subject)
	}
	return nil
}
