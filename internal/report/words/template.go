package words

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"html"
	"html/template"
	"regexp"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
)

//go:embed script.js
var languageSwitchScript string

var (
	textAttributePattern  = regexp.MustCompile(`data-w="([a-z-]+)"[^>]*>`)
	labelAttributePattern = regexp.MustCompile(`data-l="([a-z-]+)"`)
)

// Fill inserts English messages into a template: data-w="KEY" sets the text of an empty element, and data-l="KEY" its
// aria-label. In the browser, the code from Script translates them. An unknown key is an error.
func Fill(text string) (string, error) {
	var err error
	english := func(found, key string) string {
		if !Has(key) {
			err = fmt.Errorf("%s: unknown message key", found)
			return ""
		}
		return html.EscapeString(In(spec.Languages[0], key))
	}
	text = textAttributePattern.ReplaceAllStringFunc(text, func(found string) string {
		return found + english(found, textAttributePattern.FindStringSubmatch(found)[1])
	})
	text = labelAttributePattern.ReplaceAllStringFunc(text, func(found string) string {
		return fmt.Sprintf(`%s aria-label="%s"`, found, english(found, labelAttributePattern.FindStringSubmatch(found)[1]))
	})
	return text, err
}

// InAll renders a text as one HTML span per language. The page shows only the span of the language that the data-language attribute
// of its root element selects. The enclosing element must have the CSS class "t".
func InAll(text func(language string) string) template.HTML {
	var b strings.Builder
	hidden := "" // every language but the first (English) is hidden until a style sheet shows it
	for _, language := range spec.Languages {
		fmt.Fprintf(&b, `<span lang="%s"%s>%s</span>`, language, hidden, template.HTMLEscapeString(text(language)))
		hidden = ` hidden=""`
	}
	return template.HTML(b.String()) //nolint:gosec // it is escaped above
}

// Functions are the template functions for messages: "say" renders a Phrase, "named" translates the verdict of a run,
// "result" translates any other verdict, "tag" renders a colored result, and "word" returns the English text of a key.
var Functions = template.FuncMap{
	"say": func(p Phrase) template.HTML { return `<span class="t">` + InAll(p.In) + "</span>" },
	"tag": func(class string, p Phrase) template.HTML {
		if len(p.Args) > 0 {
			return template.HTML(`<b class="tag t `+html.EscapeString(class)+`">`) + InAll(p.In) + "</b>" //nolint:gosec // it is escaped
		}
		return template.HTML(fmt.Sprintf(`<b class="tag %s" data-w="%s">%s</b>`, html.EscapeString(class), p.Key, html.EscapeString(p.String()))) //nolint:gosec // it is escaped
	},
	"named":  func(verdict any) Phrase { return Named(fmt.Sprint(verdict)) },
	"result": func(verdict any) Phrase { return Result(fmt.Sprint(verdict)) },
	"word":   func(key string) string { return Say(key).String() },
}

// Script returns the JavaScript that switches a page's language, with the messages of the given sections. The page calls speak(LANGUAGE).
func Script(some ...Section) ([]byte, error) {
	data, err := json.Marshal(Of(some...)) // Marshal escapes "<", so no message can end the script element
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "var words = %s;\n%s", data, languageSwitchScript), nil
}
