package impact

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/service-conformance/conformance/internal/result/title"
)

const cart = "apiVersion: v1\nkind: Service\nmetadata: {name: cart, namespace: shop}\nspec: {sessionAffinity: ClientIP, ports: [{port: 80}]}\n"

const cartJSON = `{"metadata": {"name": "cart", "namespace": "shop"}, "spec": {"sessionAffinity": "ClientIP"}}`

var withAffinity = title.Condition{{"sessionAffinity=ClientIP"}}

func TestReadFormats(t *testing.T) {
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(cart, "\n", "\r\n"))
	for name, text := range map[string]string{
		"manifest":   cart,
		"PowerShell": utf16,
		"CR":         strings.ReplaceAll("kind: Secret\n---\n"+cart, "\n", "\r"),
		"Pod":        cart + "---\napiVersion: v1\nkind: Pod\nspec: {}\n",
		"twice":      cart + "---\n" + cart,
		"helm":       "---\n# Source: a.yaml\n---\nkind: ConfigMap\ndata: {a: '{{ b }}'}\n---\n" + cart + "---\n",
		"Knative":    cart + "---\napiVersion: serving.knative.dev/v1\nkind: Service\nmetadata: {name: other}\n",
		"kubectl":    "apiVersion: v1\nitems:\n- " + strings.ReplaceAll(cart, "\n", "\n  ") + "\nkind: List\n",
		"API":        `{"kind": "ServiceList", "apiVersion": "v1", "items": [` + cartJSON + `]}`,
		"jq":         `[{"kind": "Service", ` + cartJSON[1:] + `]`,
	} {
		s, err := Read([]string{"-"}, strings.NewReader(text))
		if err != nil || !slices.Equal(s.matching(withAffinity), []string{"shop/cart"}) || len(s.matching(nil)) != 1 {
			t.Errorf("%s: %v, %v", name, s, err)
		}
	}
}

func TestReadRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"": "found no Service",
		strings.Replace(cart, "Service", "service", 1):       `no kind "service"`,
		"NAME  TYPE\ncart  ClusterIP\n":                      "-o yaml",
		strings.Replace(cart, "ClientIP", "clientip", 1):     `shop/cart: spec.sessionAffinity is "clientip"; use one of None, ClientIP`,
		strings.Replace(cart, "80", "{{ .Values.port }}", 1): "helm template",
		cart + "---\nkind: Service\n  spec: {}\n":            "standard input: document 2",
	} {
		if _, err := Read([]string{"-"}, strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	nearlyFull := &Services{size: MaxInputSize - 10}
	if err := nearlyFull.read("more", strings.NewReader(cart)); err == nil || !strings.Contains(err.Error(), "128 MiB") {
		t.Errorf("beyond the limit: %v", err)
	}
}

func TestReadDirectory(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"shop/cart.yml": cart, "values.yaml": "replicas: 1", "README.md": "a: [", ".git/x.yaml": "a: ["} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if s, err := Read([]string{dir}, nil); err != nil || !slices.Equal(s.matching(withAffinity), []string{"shop/cart"}) {
		t.Errorf("%v, %v", s, err)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(cart)
	f.Add(`{"kind": "ServiceList", "items": [` + cartJSON + `]}`)
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := Read([]string{"-"}, strings.NewReader(text)); err == nil && len(s.matching(nil)) == 0 {
			t.Error("no Service and no error")
		}
	})
}

func BenchmarkRead(b *testing.B) {
	var list strings.Builder
	list.WriteString("kind: List\nitems:\n")
	for i := range 50_000 {
		fmt.Fprintf(&list, "- {kind: Service, metadata: {name: s%d}, spec: {ports: [{port: 80}]}}\n", i)
	}
	for b.Loop() {
		if _, err := Read([]string{"-"}, strings.NewReader(list.String())); err != nil {
			b.Fatal(err)
		}
	}
}
