package runner

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestNoSplitOfTheOutputRevealsACredential(t *testing.T) {
	const (
		key  = "-----BEGIN RSA PRIVATE KEY-----\nMIIEhidden\nhidden==\n-----END RSA PRIVATE KEY-----"
		text = "first\npassword = \"hidden12\"\nkey " + key + key + " after\neyJhiddenhidden.hiddenhidden.hidden\nlast"
		want = "first\npassword = \"REDACTED\"\nkey REDACTEDREDACTED after\nREDACTED\nlast\n"
	)
	random := rand.New(rand.NewPCG(1, 0))
	for range 200 {
		var out strings.Builder
		w, most := &redactedLines{out: &out}, 1+random.IntN(len(text))
		for rest := []byte(text); len(rest) > 0; {
			n, _ := w.Write(rest[:min(len(rest), 1+random.IntN(most))])
			rest = rest[n:]
		}
		if !strings.HasPrefix(out.String(), "first\n") {
			t.Fatalf("complete lines were held back: %q", out.String())
		}
		if w.finish(); out.String() != want {
			t.Fatalf("got %q, want %q", out.String(), want)
		}
	}
}

func TestWhatIsLeftOutOfTheOutputIsMentioned(t *testing.T) {
	var out strings.Builder
	w := &redactedLines{out: &out}
	for range 12 {
		if _, _ = w.Write([]byte(strings.Repeat("x", maxLine/4))); len(w.line) > maxLine {
			t.Fatalf("it holds %d bytes", len(w.line))
		}
	}
	_, _ = w.Write([]byte("x\nnext\n-----BEGIN PRIVATE KEY-----\nhidden"))
	w.finish()
	const want = "--on-failure: left out a line of over 4 MiB; redirect the output to a file\nnext\nREDACTED\n" +
		"--on-failure: left out the rest, because a private key did not end\n"
	if out.String() != want {
		t.Errorf("got %.300q, want %q", out.String(), want)
	}
}
