package remote

import (
	"errors"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
)

// failure is an error in JSON form, for another process. It preserves the error types that affect a check's verdict.
type failure struct {
	Unavailable *candidate.UnavailableError `json:"unavailable,omitempty"`
	Message     string                      `json:"error,omitempty"`
	Setup       bool                        `json:"setup,omitempty"`
}

func failureOf(err error) failure {
	if err == nil {
		return failure{}
	}
	return failure{candidate.AsUnavailable(err), err.Error(), contract.IsSetupError(err)}
}

func (f *failure) err() error {
	switch {
	case f.Unavailable != nil:
		return f.Unavailable
	case f.Setup:
		return setupError(f.Message)
	case f.Message != "":
		return errors.New(f.Message)
	}
	return nil
}

// setupError rebuilds, from its message, an error that wrapped a *contract.SetupError in the other process.
type setupError string

func (e setupError) Error() string { return string(e) }

func (e setupError) Unwrap() error { return &contract.SetupError{Err: errors.New(string(e))} }
