// Package words holds the translations of the messages in HTML pages and CLI output, in each of spec.Languages: verdicts, headings, labels,
// and sentences with numbers. Start with [Say]. The values that programs read from reports are always English.
package words

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
)

// Section is the group of messages that one kind of page needs.
type Section string

// The sections. Keys are unique across all of them. In the section Verdicts, the key is the English text with hyphens instead of spaces.
const (
	Verdicts Section = "verdicts"
	Shared   Section = "shared"
	Page     Section = "page"
	Site     Section = "site"
	Phrases  Section = "phrases"
	Explain  Section = "explain"
)

var allSections = []Section{Verdicts, Shared, Page, Site, Phrases, Explain}

// Table holds all messages, keyed by language, section and message key.
type Table map[string]map[Section]map[string]string

// Load reads the messages of every language from files such as words/ja.yaml. Its error joins all problems, such as
// keys that are missing, extra or repeated, and placeholders that differ from those of the English message.
func Load(fsys fs.FS, dir string) (Table, error) {
	all := Table{}
	var problems []error
	bad := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	for _, language := range spec.Languages {
		name := dir + "/" + language + ".yaml"
		data, err := fs.ReadFile(fsys, name)
		if err != nil {
			return nil, fmt.Errorf("read the message translations: %w", err)
		}
		messages := map[Section]map[string]string{}
		if err := yaml.UnmarshalStrict(data, &messages); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		all[language] = messages
		sectionOf := map[string]Section{}
		for section, texts := range messages {
			if !slices.Contains(allSections, section) {
				bad("%s: unknown section %q", name, section)
			}
			for key, text := range texts {
				if other, twice := sectionOf[key]; twice {
					bad("%s: %s is defined in both sections %s and %s", name, key, other, section)
				}
				sectionOf[key] = section
				english, there := all[spec.Languages[0]][section][key]
				switch {
				case strings.TrimSpace(text) == "":
					bad("%s: %s has no text", name, key)
				case !there:
					bad("%s: %s is not in %s.yaml", name, key, spec.Languages[0])
				case !slices.Equal(placeholderNumbers(text), placeholderNumbers(english)):
					bad("%s: %s has the placeholders %v, but the English text has %v", name, key, placeholderNumbers(text), placeholderNumbers(english))
				case section == Verdicts && language == spec.Languages[0] && Key(text) != key:
					bad("%s: the key of verdict %q must be %s", name, text, Key(text))
				}
			}
		}
		for section, texts := range all[spec.Languages[0]] {
			for _, key := range slices.Sorted(maps.Keys(texts)) {
				if _, there := messages[section][key]; !there {
					bad("%s: %s is missing", name, key)
				}
			}
		}
	}
	return all, errors.Join(problems...)
}

var placeholderPattern = regexp.MustCompile(`\{(\d+)\}`)

func placeholderNumbers(text string) (all []string) {
	for _, m := range placeholderPattern.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	slices.Sort(all)
	return all
}

// embeddedMessages returns the built-in messages. A test verifies that they load.
var embeddedMessages = sync.OnceValue(func() Table {
	all, err := Load(fixtures.Files, "words")
	if err != nil {
		panic(fmt.Sprintf("embedded words: %v", err))
	}
	return all
})

// In returns the message for a key in one of spec.Languages. It panics on an unknown key, which is a bug in this program.
func In(language, key string) string {
	for _, texts := range embeddedMessages()[language] {
		if text, there := texts[key]; there {
			return text
		}
	}
	panic(fmt.Sprintf("there is no word %q in %q", key, language))
}

// Has reports whether a message key exists.
func Has(key string) bool {
	for _, texts := range embeddedMessages()[spec.Languages[0]] {
		if _, there := texts[key]; there {
			return true
		}
	}
	return false
}

// Of returns the messages of the given sections for a page's JavaScript, keyed by language and message key.
func Of(some ...Section) map[string]map[string]string {
	all := map[string]map[string]string{}
	for _, language := range spec.Languages {
		all[language] = map[string]string{}
		for _, section := range some {
			maps.Copy(all[language], embeddedMessages()[language][section])
		}
	}
	return all
}

// Key returns the message key for an English verdict, such as not-applicable for "not applicable".
func Key(english string) string { return strings.ReplaceAll(strings.ToLower(english), " ", "-") }

// Phrase is a message key with the values for its placeholders, in order. A Phrase among Args is rendered in the same language.
type Phrase struct {
	Key  string
	Args []any
}

// Say returns the phrase for a key and its arguments.
func Say(key string, args ...any) Phrase { return Phrase{key, args} }

// Count returns a phrase whose first placeholder is n. If n is 1, it uses the key with the suffix -one.
func Count(key string, n int) Phrase {
	if n == 1 {
		return Say(key+"-one", n)
	}
	return Say(key, n)
}

// Named translates the English verdict of a whole run, or the name of a kind of change between runs. It leaves any other text
// untranslated. For the verdict of a check, requirement, behavior or profile, use Result.
func Named(english string) Phrase {
	if key := cmp.Or(runVerdictKeys[english], resultKeyByVerdict[english]); key != "" {
		return Say(key)
	}
	if _, ok := embeddedMessages()[spec.Languages[0]][Verdicts][Key(english)]; ok && english == strings.ToLower(english) {
		return Say(Key(english))
	}
	return Phrase{Args: []any{english}}
}

// In renders the phrase in the given language, one of spec.Languages. If the phrase has no key, it returns Args as untranslated text.
func (p Phrase) In(language string) string {
	if p.Key == "" {
		return fmt.Sprint(p.Args...)
	}
	return placeholderPattern.ReplaceAllStringFunc(In(language, p.Key), func(found string) string {
		i, _ := strconv.Atoi(strings.Trim(found, "{}"))
		switch {
		case i < 1 || i > len(p.Args):
			panic(fmt.Sprintf("phrase %s has %d words for place %d", p.Key, len(p.Args), i))
		default:
			if inner, ok := p.Args[i-1].(Phrase); ok {
				return inner.In(language)
			}
			return fmt.Sprint(p.Args[i-1])
		}
	})
}

// String renders the phrase in English.
func (p Phrase) String() string { return p.In(spec.Languages[0]) }
