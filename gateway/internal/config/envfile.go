package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// EnvFile is the file beside the configuration that defines the variables which the environment lacks.
const EnvFile = "forebay.env"

var (
	assignment = regexp.MustCompile(`^(?:export\s+)?([A-Za-z_][A-Za-z0-9_]*)\s*=\s*(.*)$`)
	// plainValue matches the values that need no interpretation: in single quotes, in double quotes, or bare.
	// Shells, systemd and Docker disagree about the others, and a misread hash key would change the data.
	plainValue = regexp.MustCompile(`^(?:'(.*)'|"([^"\\$]*)"|([^"'\\$\s]*))$`)
)

// variable returns the value of ${env:name}.
func (d *decoder) variable(name string) (string, error) {
	if value, isSet := os.LookupEnv(name); isSet {
		return value, nil
	}
	path := filepath.Join(d.dir, EnvFile)
	file := d.readOnce(path)
	if file.err != nil && !errors.Is(file.err, fs.ErrNotExist) {
		return "", fmt.Errorf("the environment variable %s is not set, and %s is unreadable: %w", name, EnvFile, file.err)
	}
	values, err := parseEnvFile(file.text)
	if err != nil {
		return "", fmt.Errorf("cannot read the variable %s from %s: %w", name, path, err)
	}
	value, isDefined := values[name]
	if !isDefined {
		return "", fmt.Errorf("the environment variable %s is not set: set it, or define it in the file %s beside the configuration file", name, EnvFile)
	}
	return value, nil
}

// parseEnvFile's errors quote nothing from the file, because any line may be a secret.
func parseEnvFile(text string) (map[string]string, error) {
	values := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		parts := assignment.FindStringSubmatch(line)
		if parts == nil {
			return nil, fmt.Errorf("line %d does not have the form NAME=VALUE", i+1)
		}
		forms := plainValue.FindStringSubmatch(parts[2])
		if forms == nil {
			return nil, fmt.Errorf("the value in line %d is ambiguous: enclose it in single quotes, and put comments on lines of their own", i+1)
		}
		values[parts[1]] = strings.Join(forms[1:], "")
	}
	return values, nil
}
