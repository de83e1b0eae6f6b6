package pagetest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"unicode"

	"github.com/chromedp/cdproto/emulation"
)

// jenkinsPolicy is the Content-Security-Policy with which Jenkins serves artifacts by default.
const jenkinsPolicy = "sandbox allow-same-origin; default-src 'none'; img-src 'self'; style-src 'self';"

func TestPagesAreReadableWithoutStyleOrScript(t *testing.T) {
	files := http.FileServer(http.Dir(dirFromEnv(t, "PAGES")))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", jenkinsPolicy)
		files.ServeHTTP(w, r)
	}))
	defer server.Close()
	for name := range reportURLs(t) {
		t.Run(name, func(t *testing.T) {
			ctx, v := newTab(t), views[0]
			openPage(t, ctx, v, server.URL+"/"+name+"/report.html")
			if evaluate[string](t, ctx, "getComputedStyle(document.body).maxWidth + typeof speak") != "noneundefined" {
				t.Fatal("the policy is not in force")
			}
			screenshot(t, ctx, "report-jenkins-"+name, v)
			if text := evaluate[string](t, ctx, "document.body.innerText"); strings.ContainsFunc(text, func(r rune) bool { return unicode.Is(unicode.Han, r) }) {
				t.Error("the page shows several languages, or filters that cannot work")
			}
			if size := evaluate[[]float64](t, ctx, measureBandsScript); size[0] < 1000 || size[1] < 200 {
				t.Errorf("the first picture of bands measures %v", size)
			}
			screenshot(t, ctx, "report-jenkins-bands-"+name, v)
			const unseen = `[...document.querySelectorAll('svg path')].filter(e => getComputedStyle(e).stroke === 'none').concat(
				[...document.querySelectorAll('svg rect')].filter(e => getComputedStyle(e).fill === 'rgb(0, 0, 0)' || !e.getAttribute('width'))).slice(0, 3).map(e => e.outerHTML)`
			if found := evaluate[[]string](t, ctx, unseen); len(found) > 0 {
				t.Errorf("shapes that need the style sheet: %q", found)
			}
			if wide := evaluate[int64](t, ctx, "document.documentElement.scrollWidth"); wide > v.width {
				t.Errorf("the page is %d wide on a screen of %d", wide, v.width)
			}
		})
	}
}

func TestPrintOmitsWhatPassedAndKeepsEveryFailure(t *testing.T) {
	ctx := newTab(t)
	openPage(t, ctx, views[0], reportURLs(t)["faulty"])
	call(t, ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "print"})
	for selector, want := range map[string]bool{".failure": true, ".reach .wrong": true, ".in-print": true, ".req[data-verdict=non-conformant]": true, ".req[data-verdict=conformant]": false, ".filters": false} {
		if got := evaluate[bool](t, ctx, "document.querySelector('"+selector+"').checkVisibility()"); got != want {
			t.Errorf("%s is printed: %v", selector, got)
		}
	}
}
