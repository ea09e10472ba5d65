package cli

import (
	"strings"
	"testing"
)

func TestValidateRejectsAnExpiryThatCannotWork(t *testing.T) {
	t.Parallel()
	d := newHarness(t)
	const (
		sink = "[sinks.a]\nmapping.columns = [{ name = 'k', value = 'key' }, { name = 'n', value = '1' }]\n"
		rows = "sqlite = { path = 'out.db', table = 't' }\n"
		sums = "sqlite = { path = 'out.db', table = 't', mode = 'accumulate', key = ['k'], update = { n = 'n + excluded.n' } }\n"
		age  = "expiresAfter = '30d'\n"
	)
	for keys, want := range map[string]string{
		sums + age:                     "cannot be used with running totals",
		rows + "expiresBy = 'n'":       "has no effect without expiresAfter",
		rows + age + "expiresBy = 'x'": `the mapping has no column "x"`,
		rows + age + "expiresBy = 'n'\nmapping.each = 'json(value)'": "cannot be used with mapping.each",
	} {
		d.configure(sink + keys)
		if out, errs, code := d.command("validate -c " + d.path("forebay.toml")); code == exitOK || !strings.Contains(out+errs, want) {
			t.Errorf("%s\nexit code %d, want an error with %q\n%s%s", keys, code, want, out, errs)
		}
	}
}
