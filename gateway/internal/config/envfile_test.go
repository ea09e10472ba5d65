package config_test

import (
	"encoding/binary"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
)

// loadWithEnvFile loads a configuration whose password is ${env:TEST_SECRET}, from another directory.
func loadWithEnvFile(t *testing.T, text string) (*config.File, error) {
	t.Helper()
	t.Chdir(t.TempDir())
	write(t, "etc/forebay.env", text)
	return config.Load(write(t, "etc/f.toml", withPassword("${env:TEST_SECRET}")), builtInKinds())
}

func wantPassword(t *testing.T, f *config.File, err error, want string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	if got := string(f.Receiver.Kafka.SASL.Password); got != want {
		t.Errorf("the password is %q, want %q", got, want)
	}
}

func TestTheEnvFileDefinesVariables(t *testing.T) {
	for text, want := range map[string]string{
		"TEST_SECRET=a#b=c":                            "a#b=c",
		"\ufeff# note\r\n\r\nTEST_SECRET=ab\r\nX=\r\n": "ab",
		inUTF16(binary.LittleEndian, "TEST_SECRET=äb"): "äb",
		"  export TEST_SECRET = ab  \n":                "ab",
		`TEST_SECRET="a 'b' # c"`:                      "a 'b' # c",
		`TEST_SECRET=' $a\n"b"'c '`:                    ` $a\n"b"'c `,
		"TEST_SECRET=old\nTEST_SECRET=new":             "new",
	} {
		f, err := loadWithEnvFile(t, text)
		wantPassword(t, f, err, want)
	}
}

func TestAnUnclearEnvFileIsRejectedWithoutBeingQuoted(t *testing.T) {
	const ambiguous = "the value in line 1 is ambiguous"
	for text, want := range map[string]string{
		"OTHER=hunter2":              "TEST_SECRET is not set: set it, or define it in the file forebay.env",
		"TEST_SECRET=a\nhunter2":     "line 2 does not have the form NAME=VALUE",
		"TEST_SECRET=hunter2 # note": ambiguous,
		"TEST_SECRET=hunter2$X":      ambiguous,
		`TEST_SECRET="hunter2\n"`:    ambiguous,
		"TEST_SECRET='hunter2":       ambiguous,
	} {
		_, err := loadWithEnvFile(t, text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestTheEnvironmentOverridesTheEnvFile(t *testing.T) {
	t.Setenv("TEST_SECRET", "set")
	for _, text := range []string{"TEST_SECRET=ignored", "not even read"} {
		f, err := loadWithEnvFile(t, text)
		wantPassword(t, f, err, "set")
	}
}

func TestAReloadReadsTheEnvFileAgain(t *testing.T) {
	f, err := loadWithEnvFile(t, "TEST_SECRET=old")
	wantPassword(t, f, err, "old")
	write(t, "etc/forebay.env", "TEST_SECRET=new")
	f, err = f.ReadAgain()
	wantPassword(t, f, err, "new")
}
