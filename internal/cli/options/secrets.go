package options

import (
	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/internal/util/redact"
)

// RegisterSecrets keeps the credentials that are written out in Shell options off the terminal and out of logs.
func (t Table) RegisterSecrets(flags *pflag.FlagSet) {
	for _, o := range t {
		if o.Traits&Shell != 0 {
			for _, word := range flagArguments(flags.Lookup(o.Name)) {
				redact.SecretsIn(word)
			}
		}
	}
}
