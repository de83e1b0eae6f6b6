package contract

import "errors"

// SetupError means that setting up the test environment failed, so the run cannot provide what a check needs.
type SetupError struct{ Err error }

func (e *SetupError) Error() string { return SetupFailed + e.Err.Error() }

func (e *SetupError) Unwrap() error { return e.Err }

// IsSetupError reports whether err is or wraps a *SetupError.
func IsSetupError(err error) bool {
	_, ok := errors.AsType[*SetupError](err)
	return ok
}

// SetupFailed appears in the reason of every check that is unknown because the run's own setup failed.
const SetupFailed = "test setup failed: "
