package spec

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
)

// Languages are the languages of the statements (BCP 47). The English text is normative.
var Languages = []string{"en", "ja", "zh"}

// translations maps a language and a requirement ID to the requirement's translated statement.
type translations map[string]map[ID]string

// translationEntry is an entry of a file such as allocation.ja.yaml.
type translationEntry struct {
	ID ID `json:"id"`
	// Of is the fingerprint of the English sentence that was translated.
	Of        string `json:"of"`
	Statement string `json:"statement"`
}

// isTranslation reports whether a catalogue file holds translations, as allocation.ja.yaml does.
func isTranslation(name string) bool { return strings.Count(path.Base(name), ".") > 1 }

// fingerprint hashes an English statement, so that outdated translations can be detected.
func fingerprint(sentence string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(sentence)))[:12]
}

// loadTranslations reads the translations beside the catalogue files, and returns the valid ones. The error joins all problems, such as an
// outdated translation or an unknown requirement. A missing translation is not an error; see Untranslated.
func loadTranslations(fsys fs.FS, dir string, c *Catalogue) (translations, error) {
	all := translations{}
	names, err := fs.Glob(fsys, path.Join(dir, "*.yaml"))
	if err != nil {
		return all, err
	}
	var problems []error
	bad := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	for _, language := range Languages[1:] {
		all[language] = map[ID]string{}
	}
	for _, name := range names {
		if !isTranslation(name) {
			continue
		}
		language := strings.Split(path.Base(name), ".")[1]
		statements := all[language]
		if statements == nil {
			bad("%s: unknown language %q; valid languages: %v", name, language, Languages[1:])
			continue
		}
		data, err := fs.ReadFile(fsys, name)
		if err != nil {
			return all, err
		}
		var f struct {
			Statements []translationEntry `json:"statements"`
		}
		if err := yaml.UnmarshalStrict(data, &f); err != nil {
			bad("%s: %w", name, err)
			continue
		}
		for _, t := range f.Statements {
			switch r := c.Get(t.ID); {
			case r == nil:
				bad("%s: unknown requirement %s", name, t.ID)
			case statements[t.ID] != "":
				bad("%s: %s is listed twice", name, t.ID)
			case t.Of != fingerprint(r.Statement):
				bad("%s: the translation of %s is out of date; update it and set of: %s", name, t.ID, fingerprint(r.Statement))
			case strings.TrimSpace(t.Statement) == "":
				bad("%s: %s has no statement", name, t.ID)
			default:
				statements[t.ID] = t.Statement
			}
		}
	}
	return all, errors.Join(problems...)
}

// Untranslated returns, by language, the requirements without a translation, which pages show in English. Complete languages are omitted.
func Untranslated() map[string][]ID {
	missing := map[string][]ID{}
	for _, r := range Default().Requirements {
		for _, language := range Languages[1:] {
			if embeddedTranslations()[language][r.ID] == "" {
				missing[language] = append(missing[language], r.ID)
			}
		}
	}
	return missing
}

// embeddedTranslations returns the built-in translations. It ignores invalid entries, which fall back to English; a test reports them.
var embeddedTranslations = sync.OnceValue(func() translations {
	all, _ := loadTranslations(fixtures.Files, "spec", Default())
	return all
})

// In returns the statement in the given language, or in English if the translation is missing or outdated. Safe for concurrent use.
func (r *Requirement) In(language string) string {
	if text := embeddedTranslations()[language][r.ID]; text != "" {
		return text
	}
	return r.Statement
}
