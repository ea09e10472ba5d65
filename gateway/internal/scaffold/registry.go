package scaffold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/sinks/registry"
)

const registryName = "main"

// registryAccess is what --registry says. It is empty without that flag.
type registryAccess struct {
	keys    []entry
	secrets []file
}

func parseRegistry(address string) (r registryAccess, _ error) {
	if address == "" {
		return r, nil
	}
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return r, usage("--registry takes http://HOST:PORT or https://USER:PASSWORD@HOST, with the password in percent-encoding")
	}
	login := u.User
	u.User = nil
	r.keys = []entry{list("urls", u.String())}
	if login != nil {
		password, _ := login.Password()
		r.secrets = []file{secret("schema-registry.password", password)}
		r.keys = append(r.keys, text("user", login.Username()), r.secrets[0].reference("password"))
	}
	return r, nil
}

func (r registryAccess) table() table {
	return table{name: "registries." + registryName, entries: r.keys}
}

func (p *plan) subject() string { return cmp.Or(p.Subject, p.Topic+"-value") }

// askRegistry finds out whether the records are change events, and otherwise which version gives
// the columns. rec names a schema, or is nil.
func (p *plan) askRegistry(ctx context.Context, rec *record.Record) (err error) {
	client := registry.New(registryName, p.source.Registries[registryName])
	if rec != nil && p.Records == "" {
		if p.content.form, err = formOfSchema(ctx, client, rec); err != nil {
			return err
		}
		p.content.debeziumTypes = hasDebeziumTypes(client, rec)
	}
	if p.content.form != Registry || !p.hasColumns() {
		return nil
	}
	p.content.version, err = client.LatestVersion(ctx, p.subject())
	if errors.Is(err, registry.ErrUnknown) {
		return fmt.Errorf("%w: name the subject of the records with --subject", err)
	}
	return err
}

func formOfSchema(ctx context.Context, client *registry.Client, rec *record.Record) (Form, error) {
	ref, _ := schemaOf(rec)
	if err := client.FetchRef(ctx, ref); err != nil {
		return "", err
	}
	schema := client.CachedRef(ref)
	columns, _ := schema.Columns("") // a schema without fields is no envelope
	form := envelopeOf(func(field string) bool {
		return slices.ContainsFunc(columns, func(c *registry.Column) bool { return c.Name == field })
	}, Registry)
	if form != Registry && schema.Format != registry.Avro {
		return "", fmt.Errorf("the records are Debezium's events in %v, and Forebay unwraps only JSON and Avro. "+
			"With --records registry, the sink stores the envelopes", schema.Format)
	}
	return form, nil
}

// hasDebeziumTypes looks at the fields of a fetched Avro schema.
func hasDebeziumTypes(client *registry.Client, rec *record.Record) bool {
	ref, _ := schemaOf(rec)
	_, payload, err := registry.Split(string(rec.Value))
	if err != nil { // a header names the schema
		payload = string(rec.Value)
	}
	_, schema, err := client.CachedRef(ref).AppendConnect(nil, payload)
	if err != nil {
		return false
	}
	for i := range schema.Fields {
		if strings.HasPrefix(schema.Fields[i].Name, debeziumPrefix) {
			return true
		}
	}
	return false
}
