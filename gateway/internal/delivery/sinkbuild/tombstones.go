package sinkbuild

import (
	"forebay/gateway/internal/config"
	"forebay/sinks/mapping"
)

// deleter is the settings of a kind of sink that can delete rows.
type deleter interface {
	// AppliesDeletes returns deleteOnNil, and whether the deletes of change events may remove rows.
	AppliesDeletes() (onNil, ofEvents bool)
}

// TombstoneWarning is [mapping.Program.TombstoneWarning] for a sink. It asks no registry.
func TombstoneWarning(c config.Sink) string {
	settings, deletes := c.Settings().(deleter)
	if !deletes || c.Mapping == nil {
		return ""
	}
	program, err := mapping.Compile(*c.Mapping)
	if err != nil { // validation reports that
		return ""
	}
	return program.TombstoneWarning(settings.AppliesDeletes())
}
