package status

import (
	"reflect"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/internal/base/certs"
)

// certificateTables maps PEM files to the tables of the configuration that name them, such as "node.tls".
type certificateTables map[certs.Files][]string

// certificateTablesOf finds every key with the tag file:"pem", including those of custom sinks.
func certificateTablesOf(c *config.Config) certificateTables {
	found := certificateTables{}
	found.search(nil, reflect.ValueOf(c))
	for name, sink := range c.Sinks {
		found.search([]string{"sinks", name, sink.Kind()}, reflect.ValueOf(sink.Settings()))
	}
	for _, tables := range found {
		slices.Sort(tables)
	}
	return found
}

func (t certificateTables) search(table []string, v reflect.Value) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Map:
		for name, value := range v.Seq2() {
			t.search(append(table, name.String()), value)
		}
	case reflect.Struct:
		t.searchKeys(table, v)
	default:
	}
}

func (t certificateTables) searchKeys(table []string, v reflect.Value) {
	var files certs.Files
	for _, f := range reflect.VisibleFields(v.Type()) {
		key, _, _ := strings.Cut(f.Tag.Get("toml"), ",")
		if key == "" || key == "-" {
			continue
		}
		switch value := v.FieldByIndex(f.Index); {
		case f.Tag.Get("file") != "pem":
			t.search(append(table, key), value)
		case key == "cert" || key == "sslcert":
			files.Cert = value.String()
		case key == "key" || key == "sslkey":
			files.Key = value.String()
		case key == "ca" || key == "sslrootcert":
			files.CA = value.String()
		}
	}
	if files != (certs.Files{}) {
		t[files] = append(t[files], strings.Join(table, "."))
	}
}
