package kafkaauth

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/base/setting"
)

func TestTheOutputOfACredentialProcessIsNotQuoted(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(file, []byte("[profile p]\ncredential_process = echo KEY=hidden\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_CONFIG_FILE", file)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file+".none")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	_, _, err := signForMSK(t.Context(), &setting.AWS{Region: "eu-west-1", Profile: "p"})
	if said := fmt.Sprint(err); !strings.Contains(said, "credential_process") || strings.Contains(said, "hidden") {
		t.Errorf("it says %q", said)
	}
}
