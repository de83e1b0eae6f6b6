package yamlfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func mappingWithKeys(keys int) string {
	var text strings.Builder
	for i := range keys {
		fmt.Fprintf(&text, "k%d: 1\n", i)
	}
	return text.String()
}

// listWithAliases returns a YAML list with one anchored string of the given length, followed by the given number of aliases of it.
func listWithAliases(length, aliases int) string {
	return "[&a " + strings.Repeat("x", length) + strings.Repeat(", *a", aliases) + "]"
}

func TestParseEnforcesEachLimit(t *testing.T) {
	doubling := "a0: &a0 [[], []]\n"
	for i := range 60 {
		doubling += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for name, c := range map[string]struct{ within, beyond string }{
		"size":              {strings.Repeat("x", MaxSize), strings.Repeat("x", MaxSize+1)},
		"keys":              {mappingWithKeys(maxKeys), mappingWithKeys(maxKeys + 1)},
		"items":             {strings.Repeat("- x\n", maxItems), strings.Repeat("- x\n", maxItems+1)},
		"depth":             {strings.Repeat("- ", maxDepth) + "x", strings.Repeat("- ", maxDepth+1) + "x"},
		"a long value":      {listWithAliases(400_000, 1), listWithAliases(400_000, 2)},
		"many aliases":      {listWithAliases(1000, 1000), listWithAliases(1000, 1100)},
		"aliases of lists":  {"a: &a [[], []]\nb: [*a, *a]", doubling},
		"a cycle":           {"a: &a [1]\nb: *a", "a: &a [*a]"},
		"aliases in a key":  {"? " + listWithAliases(1000, 10), "? " + listWithAliases(1000, 2000)},
		"keys, once merged": {"<<: {a: 1}", "&a {<<: *a}"},
	} {
		if _, err := Parse("f", []byte(c.within)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if root, err := Parse("f", []byte(c.beyond)); root != nil || !errors.Is(err, ErrLimit) {
			t.Errorf("%s: got the error %v, want a limit", name, err)
		}
	}
}

func TestReadStopsAtTheLimit(t *testing.T) {
	if _, err := Read("f", rand.Reader); !errors.Is(err, ErrLimit) {
		t.Errorf("endless input: %v", err)
	}
}
