package warehouse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"strings"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/kind/azure"
	"forebay/sinks/internal/kind/gcs"
	"forebay/sinks/internal/kind/hdfs"
	"forebay/sinks/internal/s3store"
	"forebay/sinks/internal/storekind"
	"forebay/sinks/store"
)

// Access holds the tables that say how to reach the stores. The zero value works.
type Access struct {
	S3    *s3store.Access `toml:"s3,omitempty" since:"0.4"`
	HDFS  *hdfs.Access    `toml:"hdfs,omitempty" since:"0.4"`
	GCS   *gcs.Access     `toml:"gcs,omitempty" since:"0.4"`
	Azure *azure.Access   `toml:"azure,omitempty" since:"0.4"`
}

type driver interface {
	ValidateAccess(setting.Report)
	OpenLocation(context.Context, sinks.Env, *url.URL, storekind.Vended) (store.Store, error)
}

// driver returns the table for a location's scheme and its key, or nil.
func (a *Access) driver(scheme string) (d driver, key string) {
	switch scheme {
	case "s3", "s3a", "s3n":
		s3 := *cmp.Or(a.S3, &s3store.Access{})
		s3.Credentials = cmp.Or(s3.Credentials, "sdk") // the chain that sigv4 uses
		return &s3, "s3"
	case "hdfs", "webhdfs", "swebhdfs":
		return cmp.Or(a.HDFS, &hdfs.Access{}), "hdfs"
	case "gs":
		return cmp.Or(a.GCS, &gcs.Access{}), "gcs"
	case "abfs", "abfss", "wasb", "wasbs":
		return cmp.Or(a.Azure, &azure.Access{}), "azure"
	}
	return nil, ""
}

// ValidateStores reports each broken rule. It does no I/O.
func (a *Access) ValidateStores(report setting.Report) {
	for _, scheme := range []string{"s3", "hdfs", "gs", "abfs"} {
		d, key := a.driver(scheme)
		d.ValidateAccess(report.Under(key))
	}
}

// CheckStores reads the files and secrets that the tables name. It contacts nobody.
func (a *Access) CheckStores(ctx context.Context, env sinks.Env) error {
	var problems []error
	add := func(table string, err error) {
		sinks.EachSetting(err, func(key string, reason error) {
			problems = append(problems, &sinks.SettingError{Key: table + "." + key, Err: reason})
		})
	}
	if a.S3 != nil {
		add("s3", storekind.CheckTLS(a.S3.TLS))
	}
	if a.HDFS != nil {
		add("hdfs", a.HDFS.CheckLogin(under(env, "hdfs")))
	}
	if a.GCS != nil {
		add("gcs", a.GCS.CheckLogin(ctx))
	}
	if a.Azure != nil {
		add("azure", a.Azure.CheckLogin(under(env, "azure")))
	}
	return errors.Join(problems...)
}

// under lets a driver find its secrets in a table.
func under(env sinks.Env, table string) sinks.Env {
	if reread := env.Reread; reread != nil {
		env.Reread = func(key string) (setting.Secret, bool) { return reread(table + "." + key) }
	}
	return env
}

// open gives the folder at a location.
func (a *Access) open(ctx context.Context, env sinks.Env, location string, vended storekind.Vended) (store.Store, error) {
	scheme, rest, _ := strings.Cut(location, ":")
	authority, path, _ := strings.Cut(strings.TrimPrefix(rest, "//"), "/")
	d, key := a.driver(scheme)
	if d == nil {
		return nil, fmt.Errorf("unsupported table location %s: expected file:///, s3://, hdfs://, gs:// or abfss://", location)
	}
	u := &url.URL{Scheme: scheme, Host: authority, Path: "/" + path}
	if container, host, ok := strings.Cut(authority, "@"); ok {
		u.User, u.Host = url.User(container), host
	}
	opened, err := d.OpenLocation(ctx, under(env, key), u, vended)
	if err != nil {
		return nil, fmt.Errorf("opening %s with the settings in iceberg.%s: %w", location, key, err)
	}
	return opened, nil
}

// split cuts a location before the folders of its partition, so that all data files share one
// driver. The bucket's root would not do: a driver keeps temporary files in its folder, and vended
// credentials reach only the table's.
func split(location string) (folder, name string) {
	parts := strings.Split(location, "/")
	at := len(parts) - 1
	for at > 1 && strings.Contains(parts[at-1], "=") {
		at--
	}
	return strings.Join(parts[:at], "/"), strings.Join(parts[at:], "/")
}

// remote is a folder of a store.
type remote struct {
	store    store.Store
	uploader *store.Uploader
}

func (r remote) create(ctx context.Context, name string) (File, error) {
	return r.uploader.Create(ctx, r.store, name), nil
}

func (r remote) put(ctx context.Context, name string, content []byte) error {
	return r.store.PutIfAbsent(ctx, name, content)
}

func (r remote) get(ctx context.Context, name string) ([]byte, error) {
	content, err := r.store.Get(ctx, name)
	if errors.Is(err, store.ErrNotFound) {
		return nil, &fs.PathError{Op: "reading", Path: name, Err: fs.ErrNotExist}
	}
	return content, err
}

func (r remote) remove(ctx context.Context, name string) error { return r.store.Delete(ctx, name) }
