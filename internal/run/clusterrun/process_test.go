package clusterrun

import (
	"errors"
	"testing"
)

func TestWhyAProcessCouldNotJudge(t *testing.T) {
	for stderr, want := range map[string]string{"": "signal: killed", " \n": "signal: killed", "conformance: no such file\n": "signal: killed: no such file"} {
		if got := errorWithStderr(errors.New("signal: killed"), stderr).Error(); got != want {
			t.Errorf("%q: %q, want %q", stderr, got, want)
		}
	}
}
