package redact

import (
	"errors"
	"io"
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Placeholder stands for a credential, or for another value that must not be shown.
const Placeholder = "REDACTED"

// A registry holds credentials. Registries are process-wide, because any message can quote one.
type registry struct {
	mu    sync.RWMutex
	table Table
}

var (
	// given holds the credentials that this process uses or inherits, which a server's error can quote.
	given = registry{table: Table{InWords: true}}
	// guessed holds what looks like a credential in a user's command. Reports are not searched for these, because they hold no command.
	guessed = registry{table: Table{InWords: true}}
)

func (r *registry) add(value, placeholder string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.table.Add(value, placeholder)
}

func (r *registry) replace(text string) string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.table.Replace(text)
}

var wordPattern = regexp.MustCompile(`^(.{0,7}|[a-z]{0,15})$`)

// IsWord reports whether a value could be a word or a number in any message, such as the password "postgres".
func IsWord(value string) bool { return wordPattern.MatchString(strings.TrimSpace(value)) }

// Secret registers credentials. One that looks like a word is removed only where a pattern shows it to be a credential.
func Secret(values ...string) { given.addSecrets(values...) }

func (r *registry) addSecrets(values ...string) {
	for _, value := range values {
		if !IsWord(value) {
			r.add(value, Placeholder)
		}
	}
}

// SecretInURL registers the user name and password of a URL, which may be malformed or lack a scheme.
func SecretInURL(address string) { given.addURL(address) }

func (r *registry) addURL(address string) {
	user, _, ok := strings.CutLast(address, "@")
	if !ok {
		return
	}
	if _, rest, found := strings.Cut(user, "://"); found {
		user = rest
	}
	if _, password, found := strings.Cut(user, ":"); found {
		r.add(user+"@", Placeholder+"@")
		unescaped, _ := url.PathUnescape(password) // empty if it is malformed
		r.addSecrets(password, unescaped)
	}
}

// sensitiveName matches the end of the name of a variable, flag or field that holds a credential.
const sensitiveName = `(?:(?i:token|secret|passw(?:or)?d|passphrase|credentials?|auth|(?:api|access|private|secret)[_-]?key|key-data)|_PASS)`

var (
	credentialVariablePattern = regexp.MustCompile(sensitiveName + `$`)
	// assignmentPattern matches a credential after its name in a command, a header, TOML, JSON, YAML or a Go struct. One of its groups is the value.
	assignmentPattern = regexp.MustCompile(`(?:(?:` + sensitiveName + `|KEY)(?:\\*"?[ \t]*=[ \t]*|\\*"[ \t]*:[ \t]*)|(?:Password|Token|Auth):\b|^[\s<>-]*[\w-]*` + sensitiveName + `: +|` +
		`(?:-H|--header)[ =]*["']?[\w-]*` + sensitiveName + `: *|` +
		`--[\w-]*(?:` + sensitiveName + `|key) +|(?i:authorization\W+(?:basic|bearer|token) +)|\s(?:-u|--user) +[^\s:]+:|\blogin .*-p +)` +
		`(?:\\+"(.*?)\\+"|"((?:[^"\\]|\\.)*)"|'([^']*)'|([^\s"',;&|)}\\]+))`)
	// assignmentHints are in each line that assignmentPattern matches. To look for them is much faster.
	assignmentHints = []string{"token", "secret", "pass", "credential", "auth", "key", "-u", "login"}

	// urlUserPattern matches the user information of a URL, unless it is only a short name, or a shell expands it.
	urlUserPattern = regexp.MustCompile(`://(?:[^\s/:"'$]*:[^\s/"'$]+|[\w-]{20,})@`)
	bearerPattern  = regexp.MustCompile(`Bearer [\w.~+/=-]{16,}`)
	// keyPattern matches a private key and a JSON Web Token.
	keyPattern = regexp.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*-----|eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*`)
)

// replaceAssignments replaces the value of each match of assignmentPattern. The callback gets the value, and the part of the match before it.
func replaceAssignments(text string, replace func(before, value string) string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		copied, lower := 0, strings.ToLower(line)
		if slices.ContainsFunc(assignmentHints, func(hint string) bool { return strings.Contains(lower, hint) }) {
			for _, m := range assignmentPattern.FindAllStringSubmatchIndex(line, -1) {
				value := slices.DeleteFunc(m[2:], func(i int) bool { return i < 0 })
				if !slices.Contains([]string{"", "true", "false"}, line[value[0]:value[1]]) {
					b.WriteString(line[copied:value[0]] + replace(line[m[0]:value[0]], line[value[0]:value[1]]))
					copied = value[1]
				}
			}
		}
		b.WriteString(line[copied:])
	}
	return b.String()
}

// SecretsIn keeps the credentials that are written out in a shell command or a configuration file off the terminal and out of logs.
func SecretsIn(text string) {
	replaceAssignments(text, func(before, value string) string {
		if !isReference(value, strings.HasSuffix(before, "'")) {
			guessed.add(before+value, strings.TrimLeft(before, " \t")+Placeholder)
			guessed.addSecrets(value)
		}
		return value
	})
	for _, address := range urlUserPattern.FindAllString(text, -1) {
		guessed.addURL(address)
	}
}

// isReference reports whether a word of a command only says where a credential is: it names a file, or is expanded.
func isReference(value string, singleQuoted bool) bool {
	if value[0] == '/' {
		_, err := os.Stat(value)
		return err == nil
	}
	return value[0] == '{' || !singleQuoted && strings.ContainsAny(value[:1], "$`~")
}

var readEnvironment = sync.OnceFunc(func() {
	for _, variable := range os.Environ() {
		switch name, value, _ := strings.Cut(variable, "="); {
		case credentialVariablePattern.MatchString(name):
			Secret(value)
		case strings.HasSuffix(strings.ToUpper(name), "_PROXY") || urlUserPattern.MatchString(value):
			SecretInURL(value)
		}
	}
})

// Credentials removes from text the registered credentials, the values of environment variables that are named like credentials, bearer tokens and
// the user information of URLs.
func Credentials(text string) string { return withoutGiven(guessed.replace(text)) }

func withoutGiven(text string) string {
	readEnvironment()
	text = given.replace(text)
	if strings.Contains(text, "@") {
		text = urlUserPattern.ReplaceAllString(text, "://"+Placeholder+"@")
	}
	if strings.Contains(text, "Bearer ") {
		text = bearerPattern.ReplaceAllString(text, "Bearer "+Placeholder)
	}
	return text
}

// Config is Credentials for text that this program did not write. It also removes whatever is named like a credential, or has the form of one.
func Config(text string) string {
	return keyPattern.ReplaceAllString(Credentials(replaceAssignments(text, func(string, string) string { return Placeholder })), Placeholder)
}

// Log is Config for the output of another program. A script that traces itself prints whichever variables it uses, so Log also replaces the value of
// each environment variable by its name, unless it is a word, a phrase, a path or an address.
func Log(text string) string {
	variables := Table{InWords: true}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if !IsWord(value) && !filepath.IsAbs(value) && !strings.Contains(value, " ") && !isAddresses(value) {
			variables.Add(value, "$"+name)
		}
	}
	return variables.Replace(Config(text))
}

// isAddresses reports whether a value is a comma-separated list of IP addresses, with or without ports, or of CIDRs.
func isAddresses(value string) bool {
	for part := range strings.SplitSeq(value, ",") {
		_, noAddress := netip.ParseAddr(part)
		_, noPort := netip.ParseAddrPort(part)
		if _, noCIDR := netip.ParsePrefix(part); noAddress != nil && noPort != nil && noCIDR != nil {
			return false
		}
	}
	return true
}

// LogFiles applies Log to a file, or to each file below a directory. A missing path is no error.
func LogFiles(path string) error {
	root, err := os.OpenRoot(filepath.Dir(path))
	if err == nil {
		defer root.Close()
		err = fs.WalkDir(root.FS(), filepath.Base(path), func(name string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			data, err := root.ReadFile(name)
			if text := Log(string(data)); err == nil && text != string(data) {
				err = root.WriteFile(name, []byte(text), 0o600) // in place, because a process may still append to it
			}
			return err
		})
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Writer applies Credentials to each write.
type Writer struct{ Out io.Writer }

func (w Writer) Write(b []byte) (int, error) {
	if _, err := io.WriteString(w.Out, Credentials(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}
