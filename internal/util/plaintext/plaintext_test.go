package plaintext

import "testing"

func TestCommandsAreEscapedAndOtherTextIsKept(t *testing.T) {
	for text, want := range map[string]string{
		"a\n \t::error::b\n":      "a\n  \\::error::b\n",
		"a\r::error::b":           "a�::error::b",
		"a ##[error]b ##vso[c]":   `a ##\[error]b ##vso\[c]`,
		"\x1b[2J\u202e":           "�[2J�",
		"::1\nfd00::1 fd00::2 日本": "::1\nfd00::1 fd00::2 日本",
	} {
		if got := Lines(text); got != want || Lines(got) != got {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
	if got := Line("a\n::error::b"); got != "a�::error::b" {
		t.Errorf("not one line: %q", got)
	}
}
