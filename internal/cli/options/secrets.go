package options

import (
	"fmt"
	"regexp"

	"github.com/spf13/pflag"
)

// secretPattern matches three kinds of literal secret: the value of a variable or flag that is named like a credential, a bearer token, and the
// password in a URL. It does not match a value that the shell expands from a variable or a command.
var secretPattern = regexp.MustCompile(`(?i)(?:(?:key|token|secret|password|passwd)=|--[\w-]*(?:key|token|secret|password) +|bearer +)["']?[\w+]|://[^\s/:@]+:[^\s/@$][^\s/@]*@`)

// SecretWarnings returns a warning for each shell command that seems to hold a secret. It does not repeat the secret.
func (t Table) SecretWarnings(flags *pflag.FlagSet) (warnings []string) {
	for _, o := range t {
		if o.Traits&Shell != 0 && secretPattern.MatchString(flags.Lookup(o.Name).Value.String()) {
			warnings = append(warnings, fmt.Sprintf("--%s seems to hold a secret, and reports store the command line; export it as an environment variable instead", o.Name))
		}
	}
	return warnings
}
