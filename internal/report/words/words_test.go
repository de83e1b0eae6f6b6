package words

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/provenance"
	"github.com/service-conformance/conformance/internal/catalogue/realbugs"
	"github.com/service-conformance/conformance/internal/result"
)

func TestWordsAreThereInEveryLanguage(t *testing.T) {
	all, err := Load(fixtures.Files, "words")
	if err != nil {
		t.Error(err)
	}
	for _, language := range spec.Languages[1:] {
		wide := func(text string) bool { return strings.ContainsFunc(text, func(r rune) bool { return r > 0x2e80 }) }
		for section, texts := range all[language] {
			for key, text := range texts {
				// Product names and pure punctuation are not translated, nor is the word "Profile" in Chinese.
				if !wide(text) && !slices.Contains([]string{"etcd", "Go", "URL", "Profile", "{1}: {2}", "{1}({2})"}, text) {
					t.Errorf("%s: %s/%s is not translated: %q", language, section, key, text)
				}
			}
		}
	}
}

func TestEveryVerdictHasItsWord(t *testing.T) {
	for _, v := range []result.Verdict{result.Conformant, result.NonConformant, result.Unknown, result.NotJudged, result.NotApplicable} {
		if !slices.Contains(Results, Result(v).Key) {
			t.Errorf("%s has no word", v)
		}
	}
	for _, b := range []provenance.Basis{provenance.OnDocument, provenance.OnConvention, provenance.OnUpstream} {
		if !Has("basis-" + string(b)) {
			t.Errorf("basis %s has no word", b)
		}
	}
}

func TestEveryBugClassHasItsWord(t *testing.T) {
	for _, b := range realbugs.All() {
		if key := "bug-" + string(b.Class); Has(key) != b.Class.Counted() {
			t.Errorf("%s: the word %s must exist only if the class is shown", b.Issue, key)
		}
	}
}

func TestLoadFindsWhatIsWrong(t *testing.T) {
	const valid = "verdicts: {not-applicable: \"not applicable\"}\nphrases: {p: \"{1} of {2}\"}\n"
	load := func(en, ja string) error {
		files := fstest.MapFS{}
		for _, language := range spec.Languages {
			text := ja
			if language == "en" {
				text = en
			}
			files["w/"+language+".yaml"] = &fstest.MapFile{Data: []byte(text)}
		}
		_, err := Load(files, "w")
		return err
	}
	if err := load(valid, valid); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ en, other, want string }{
		{valid, "phrases: {p: \"{1} of {2}\"}", "w/ja.yaml: not-applicable is missing"},
		{valid, valid + "page: {more: \"x\"}", "w/ja.yaml: more is not in en.yaml"},
		{valid, strings.Replace(valid, "{2}", "{3}", 1), "w/zh.yaml: p has the placeholders [1 3], but the English text has [1 2]"},
		{valid, strings.Replace(valid, "{1} of {2}", " ", 1), "w/ja.yaml: p has no text"},
		{valid + "page: {p: \"x\"}", valid, "w/en.yaml: p is defined in both sections"},
		{valid + "more: {q: \"x\"}", valid, `w/en.yaml: unknown section "more"`},
		{strings.Replace(valid, "\"not a", "\"never a", 1), valid, `w/en.yaml: the key of verdict "never applicable" must be never-applicable`},
		{"verdicts: [", valid, "w/en.yaml:"},
	} {
		if err := load(c.en, c.other); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

var filesUsingMessageKeys = []string{"../*.go", "../page/*", "../site/*.go", "../site/page/*", "../../cli/*.go", "../../../framework/spec/requirement.go", "../../catalogue/provenance/*.go", "../../result/search/*.go", "result.go", "../../../fixtures/behaviors.yaml"}

func TestEveryWordIsUsed(t *testing.T) {
	var all strings.Builder
	for _, pattern := range filesUsingMessageKeys {
		names, err := filepath.Glob(pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("%s: no files, %v", pattern, err)
		}
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			all.Write(text)
		}
	}
	source := all.String()
	english := embeddedMessages()[spec.Languages[0]]
	for section, texts := range english {
		for key, text := range texts {
			names := []string{`"` + key + `"`, `"` + strings.TrimSuffix(key, "-one") + `"`}
			if section == Verdicts { // the code refers to verdicts by their English text
				names = append(names, `"`+text+`"`)
			}
			for _, prefix := range []string{"basis-", "about-", "search-"} {
				names = append(names, `"`+strings.TrimPrefix(key, prefix)+`"`)
			}
			if strings.HasPrefix(key, "bug-") { // TestEveryBugClassHasItsWord covers these keys
				continue
			}
			if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(source, name) }) {
				t.Errorf("%s/%s is used nowhere", section, key)
			}
		}
	}
	for _, m := range regexp.MustCompile(`words\.(?:Say|Count|In)\((?:[a-z]+, )?"([a-z-]+)"`).FindAllStringSubmatch(source, -1) {
		if !Has(m[1]) && !Has(m[1]+"-one") && !strings.HasSuffix(m[1], "-") {
			t.Errorf("there is no word %s", m[1])
		}
	}
}

func TestPhrases(t *testing.T) {
	inner := Say("judged-count-of", 3, 7)
	for _, c := range []struct {
		phrase   Phrase
		language string
		want     string
	}{
		{Say("part-of", inner), "en", "part of 3 of 7 requirements"},
		{inner, "ja", "要件7件中3件"},
		{inner, "zh", "7 项要求中的 3 项"},
		{Count("short-known", 1), "en", "conformant, 1 known deviation"},
		{Count("short-known", 2), "en", "conformant, 2 known deviations"},
		{Count("short-known", 1), "ja", "適合、既知の逸脱1件"},
		{Named("not applicable"), "ja", "対象外"},
		{Named("took"), "ja", "took"}, // a message key, but not a verdict
		{Named("{1} <b>"), "zh", "{1} <b>"},
		{Say("part-of", "{1}"), "en", "part of {1}"},
	} {
		if got := c.phrase.In(c.language); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestFillWritesEnglishWords(t *testing.T) {
	got, err := Fill(`<h2 id="h" data-w="summary" class="x"></h2><div data-l="profiles"></div><b data-w="{{key .Words}}">{{.Words}}</b>`)
	if want := `<h2 id="h" data-w="summary" class="x">Summary</h2><div data-l="profiles" aria-label="Profiles"></div><b data-w="{{key .Words}}">{{.Words}}</b>`; err != nil || got != want {
		t.Errorf("got %s, %v", got, err)
	}
	for _, text := range []string{`<b data-w="no-such-word"></b>`, `<b data-l="no-such-word"></b>`} {
		if _, err := Fill(text); err == nil || !strings.Contains(err.Error(), "no-such-word") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}

// No message may close the script element.
func TestTheScriptStaysInItsElement(t *testing.T) {
	script, err := Script(Verdicts, Shared, Page)
	if err != nil || strings.Contains(string(script), "</") || !strings.Contains(string(script), "符合") {
		t.Errorf("%v in\n%s", err, script)
	}
}
