package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestDocumentedLinksResolve(t *testing.T) {
	anchors := map[string][]string{}
	relativeLink := regexp.MustCompile(`\]\(([^):#\s]*)(?:#([^)\s]+))?\)`)
	heading, punctuation := regexp.MustCompile(`(?m)^#+ (.*)`), regexp.MustCompile(`[^\w -]`)
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "reports/*.md", "hack/candidates/*.md", "hack/candidates/*/*.md"} {
		pages, err := filepath.Glob(filepath.Join("..", "..", pattern))
		if len(pages) == 0 {
			t.Fatalf("no page matches %s: %v", pattern, err)
		}
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			for _, link := range relativeLink.FindAllStringSubmatch(string(text), -1) {
				target, anchor := filepath.Join(filepath.Dir(page), link[1]), link[2]
				if _, err := os.Stat(target); err != nil {
					t.Errorf("%s: %v", page, err)
				} else if link[1] != "" && anchor != "" {
					if anchors[target] == nil {
						content, _ := os.ReadFile(target)
						for _, h := range heading.FindAllStringSubmatch(string(content), -1) {
							anchors[target] = append(anchors[target], strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
						}
					}
					if !slices.Contains(anchors[target], anchor) {
						t.Errorf("%s: %s has no heading for #%s", page, link[1], anchor)
					}
				}
			}
		}
	}
}
