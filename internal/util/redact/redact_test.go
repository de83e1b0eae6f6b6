package redact

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestTableReplacesWholeValuesInEverySpelling(t *testing.T) {
	var table Table
	for value, placeholder := range map[string]string{
		"acme-worker": "node-1", "acme-worker-b": "node-2", "node-1x": "acme-worker", "10.1.2.3": "240.0.0.1", `R&D "east" o'clock`: "X", "/srv/me": "$HOME",
		"a": "SHORT", "kind": "PUBLIC",
	} {
		table.Add(value, placeholder)
	}
	table.Keep("a kind of acme-workers at 10.1.2.3", func(value string) bool { return value != "10.1.2.3" })
	for text, want := range map[string]string{
		"backend-acme-worker-1 on acme-worker-b, node-1x":    "backend-node-1-1 on node-2, acme-worker",
		"acme-worker2 110.1.2.3 10.1.2.34 /var/srv/me":       "acme-worker2 110.1.2.3 10.1.2.34 /var/srv/me",
		`10.1.2.3:80 nodeName%3Dacme-worker \nacme-worker`:   `240.0.0.1:80 nodeName%3Dnode-1 \nnode-1`,
		`R\u0026D \"east\" o'clock, R&D \"east\" o'clock`:    "X, X",
		`R&D "east" o'"'"'clock, R%26D+%22east%22+o%27clock`: "X, X",
		"R&D\n    \"east\" o'clock in /srv/me/bin":           "X in $HOME/bin",
		`{"kind":"a"}`: `{"kind":"a"}`,
	} {
		if got := table.Replace(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestRecordCopiesAndLeavesIdentifiers(t *testing.T) {
	type id string
	type record struct {
		ID          id
		Check, Text string
		Address     netip.Addr
		Counts      map[string]int
		Parts       []*record
	}
	build := func(text, address string) *record {
		return &record{Parts: []*record{{ID: "x", Check: "x", Text: text, Address: netip.MustParseAddr(address), Counts: map[string]int{text: 1}}}}
	}
	original := build("x", "10.0.0.1")
	got := Record[any](original, strings.NewReplacer("x", "y", "10.", "240.").Replace)
	if !reflect.DeepEqual(got, build("y", "240.0.0.1")) || !reflect.DeepEqual(original, build("x", "10.0.0.1")) {
		t.Errorf("got %+v from %+v", got.(*record).Parts[0], original.Parts[0])
	}
}

func TestSecretsInACommandAreRemovedFromIt(t *testing.T) {
	for command, want := range map[string]string{
		"KEY=hunter1 create":                                                  "KEY=REDACTED create",
		"AWS_SECRET_ACCESS_KEY='hunter 2' create":                             "AWS_SECRET_ACCESS_KEY='REDACTED' create",
		"create --api-token hunter3 {name}":                                   "create --api-token REDACTED {name}",
		"curl -H 'Authorization: Bearer hunter4'":                             "curl -H 'Authorization: Bearer REDACTED'",
		"curl https://me:hun@ter5@example.com/a@b":                            "curl https://REDACTED@example.com/a@b",
		"curl -u me:hunter6; docker login -p hunter7":                         "curl -u me:REDACTED; docker login -p REDACTED",
		"curl -H 'PRIVATE-TOKEN: hunter8' --header X-Api-Key:hunter9":         "curl -H 'PRIVATE-TOKEN: REDACTED' --header X-Api-Key:REDACTED",
		"create --client-secret /hunter10 --password '$hunter11'":             "create --client-secret REDACTED --password 'REDACTED'",
		`TOKEN="$TOKEN" create --token $(cat t)`:                              "",
		"create --ssh-key ~/.ssh/id --key=/dev/null":                          "",
		"create --token-file token --anonymous-auth=false ghcr.io/me/auth:v1": "",
		"curl https://me:$PW@example.com:8443/a ssh://git@example.com":        "",
	} {
		SecretsIn(command)
		if got := Credentials(command); got != want && (want != "" || got != command) {
			t.Errorf("%s: got %s", command, got)
		}
	}
}

func TestAWordIsASecretOnlyInItsPlace(t *testing.T) {
	SecretInURL("admin:conformance@server")
	SecretInURL("https://admin:slash/and%24dollar@server")
	if got := Credentials("conformance-1: admin:conformance@server refused slash/and$dollar"); got != "conformance-1: REDACTED@server refused REDACTED" {
		t.Error(got)
	}
}

func TestLogRemovesWhatLooksLikeACredential(t *testing.T) {
	t.Setenv("CLOUD", "0pen-sesame")
	t.Setenv("KUBERNETES_SERVICE_HOST", "10.96.0.1")
	t.Setenv("SERVICE_CIDRS", "10.96.0.0/16,fd00:10:96::/112")
	const addresses = "10.96.0.1 10.96.0.137 10.96.0.0/16,fd00:10:96::/112"
	for text, want := range map[string]string{
		addresses:                                addresses,
		"> PRIVATE-TOKEN: x":                     "> PRIVATE-TOKEN: REDACTED",
		"+ login 0pen-sesame":                    "+ login $CLOUD",
		`msg="{\"password\":\"$x\",\"port\":1}"`: `msg="{\"password\":\"REDACTED\",\"port\":1}"`,
		"{Username:me Password:x Auth: Port:1}":  "{Username:me Password:REDACTED Auth: Port:1}",
		"    client-key-data: eA==\n":            "    client-key-data: REDACTED\n",
		`  password = "a\"b" # mirror`:           `  password = "REDACTED" # mirror`,
		"a\n-----BEGIN EC PRIVATE KEY-----\nx\n-----END EC PRIVATE KEY-----\nb": "a\nREDACTED\nb",
		"got eyJhbGciOiJIUzI1.eyJzdWIiOiIx.c2ln.":                               "got REDACTED.",
		`cannot get a token: refused key="default/web"`:                         `cannot get a token: refused key="default/web"`,
	} {
		if got := Log(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestAReportHasNoOutputOfACommandAndIsNotSearchedForItsWords(t *testing.T) {
	SecretsIn("install --secret kube-system")
	failed := "exit status 1: " + Unpublished("no ⟧ quota") + "; in kube-system"
	truncated, _, _ := strings.Cut(failed, "quota")
	got := Report([]string{failed, truncated})
	if want := []string{"exit status 1: (omitted from reports); in kube-system", "exit status 1: (omitted from reports)"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestFlagsReplacesOnlyValues(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.String("text", "", "")
	flags.Bool("switch", false, "")
	arguments := []string{"text", "--switch", "--text", "--text", "--text=a=b", "--text=", "--switch", "--text", "", "--text"}
	got := Flags(flags, arguments, func(flag *pflag.Flag, _ string) string { return PlaceholderFor(flag.Name) })
	if want := "text --switch --text TEXT --text=TEXT --text= --switch --text  --text"; strings.Join(got, " ") != want {
		t.Errorf("got %q", got)
	}
}

func TestServerFlagsKeepOnlyPublicValues(t *testing.T) {
	got := Record([]string{"--feature-gates=A=true", "--profiling=false", "--profiling", "--oidc-client-id=me", "--etcd-prefix me"}, ServerFlag)
	if want := "--feature-gates=A=true --profiling=false --profiling --oidc-client-id=REDACTED --etcd-prefix REDACTED"; strings.Join(got, " ") != want {
		t.Errorf("got %q", got)
	}
}

func FuzzLog(f *testing.F) {
	f.Add("token=\"a\" --password 'b' https://c:d@e Authorization: Basic f\n auth: g")
	f.Fuzz(func(t *testing.T, text string) {
		if got := Log(text + "\npassword=hunter2\n"); strings.HasSuffix(got, "hunter2\n") {
			t.Errorf("got %q", got)
		}
	})
}
