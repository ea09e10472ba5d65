package sinks

import "errors"

// SettingError names an invalid setting of a sink or a mapping. The configuration uses the key to
// find the line.
type SettingError struct {
	// Key is written as in the file, such as "update.score" or "columns[1]".
	Key string
	Err error
}

// Error returns the key and the reason.
func (e *SettingError) Error() string { return e.Key + ": " + e.Err.Error() }

// Unwrap returns the reason.
func (e *SettingError) Unwrap() error { return e.Err }

// EachSetting calls fn for each error that err joins. The key is "" for an error that is not a
// SettingError.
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
