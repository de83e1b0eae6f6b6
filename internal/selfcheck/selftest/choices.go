package selftest

import "slices"

// allowedChoices lists the faults that are bugs in kube-proxy, or under a declaration, but a legal choice of a proxy that declares nothing.
var allowedChoices = []struct {
	because string
	faults  []string
}{}

// allowedChoice returns why another proxy may behave as the named fault does, or "".
func allowedChoice(name string) string {
	for _, c := range allowedChoices {
		if slices.Contains(c.faults, name) {
			return c.because
		}
	}
	return ""
}
