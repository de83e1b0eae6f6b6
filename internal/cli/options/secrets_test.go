package options

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestSecretWarnings(t *testing.T) {
	for command, want := range map[string]bool{
		"KEY=hunter2 create":                      true,
		"AWS_SECRET_ACCESS_KEY='hunter2' create":  true,
		"create --api-token hunter2":              true,
		"create --password=hunter2":               true,
		"curl -H 'Authorization: Bearer hunter2'": true,
		"curl https://me:hunter2@example.com":     true,
		`TOKEN="$TOKEN" create --token $(cat t)`:  false,
		"create --ssh-key ~/.ssh/id --key=/k":     false,
		"create --token-file token {name}":        false,
		"curl https://me:$PW@example.com:8443/a":  false,
	} {
		flags, table := &pflag.FlagSet{}, Table{{Name: "command", Value: &command, Traits: Shell}, {Name: "label", Value: new("key=value")}}
		table.Register(flags)
		if got := strings.Join(table.SecretWarnings(flags), "\n"); (got != "") != want || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %q", command, got)
		}
	}
}
