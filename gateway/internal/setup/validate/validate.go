// Package validate finds problems that would prevent a node from starting and that the rules in
// package config do not cover. It changes nothing, so it is safe to use while the node is running.
package validate

import (
	"context"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
)

// Warning is about a setting that is valid, and yet may be a mistake.
type Warning struct {
	Text string
	// Notice is true if the setting is no mistake, but Forebay is untested with it.
	Notice bool
}

// All runs every check of a configuration that changes nothing. These are the checks of
// [Load], then those of the data directory and the destinations. Only a valid file has warnings.
func All(ctx context.Context, path string, kinds config.Kinds) ([]Warning, error) {
	f, err := Load(path, kinds)
	if err != nil {
		return nil, err
	}
	if err := Places(ctx, f); err != nil {
		return nil, err
	}
	return Warnings(ctx, f), nil
}

// Warnings lists the warnings of a valid file. It may wait three seconds for the databases.
func Warnings(ctx context.Context, f *config.File) []Warning {
	var pools sinkbuild.Pools
	defer pools.Close()
	return WarningsWith(ctx, f, &pools)
}

// WarningsWith is [Warnings] for a running node, which must stay within its connection pools.
func WarningsWith(ctx context.Context, f *config.File, pools *sinkbuild.Pools) (warnings []Warning) {
	for _, problem := range f.Warnings() {
		warnings = append(warnings, Warning{Text: problem.String()})
	}
	warnings = append(warnings, receiverCertificates(f)...)
	if text := f.EventHubsWarning(); text != "" {
		warnings = append(warnings, Warning{Text: text, Notice: true})
	}
	for _, text := range append(sinkbuild.Warnings(f), sinkbuild.ServerWarnings(ctx, f, pools)...) {
		warnings = append(warnings, Warning{Text: text})
	}
	return warnings
}
