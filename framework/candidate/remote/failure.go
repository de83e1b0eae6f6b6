package remote

import (
	"errors"

	"github.com/service-conformance/conformance/framework/candidate"
)

// failure carries an error to another process, with the types that decide the outcome of a check.
type failure struct {
	Unavailable *candidate.UnavailableError `json:"unavailable,omitempty"`
	Message     string                      `json:"error,omitempty"`
	Setup       bool                        `json:"setup,omitempty"`
}

func failureOf(err error) failure {
	if err == nil {
		return failure{}
	}
	return failure{candidate.AsUnavailable(err), err.Error(), candidate.IsSetupError(err)}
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

// setupError is the text of an error that wrapped a *candidate.SetupError.
type setupError string

func (e setupError) Error() string { return string(e) }

func (e setupError) Unwrap() error { return &candidate.SetupError{Err: errors.New(string(e))} }
