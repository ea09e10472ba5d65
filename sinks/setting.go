package sinks

import "errors"

// SettingError identifies an invalid setting of a sink or a mapping. The configuration package uses
// the key to find the line in the configuration file.
type SettingError struct {
	// Key is spelled as in the configuration file, such as "update.score" or "columns[1]".
	Key string
	Err error
}

// Error returns the key and the reason.
func (e *SettingError) Error() string { return e.Key + ": " + e.Err.Error() }

// Unwrap returns the reason.
func (e *SettingError) Unwrap() error { return e.Err }

// EachSetting calls fn for each error that is joined in err. The key is empty for an error that is
// not a [SettingError].
func EachSetting(err error, fn func(key string, reason error)) {
	if all, ok := err.(interface{ Unwrap() []error }); ok {
		for _, one := range all.Unwrap() {
			EachSetting(one, fn)
		}
		return
	}
	var setting *SettingError
	switch {
	case errors.As(err, &setting):
		fn(setting.Key, setting.Err)
	case err != nil:
		fn("", err)
	}
}
