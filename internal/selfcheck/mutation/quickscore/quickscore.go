// Package quickscore holds the measured mutation score of `run --quick`, and renders its section of the evidence page.
package quickscore

import (
	_ "embed" // for score.json
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// The files that Write updates, relative to the root of the repository.
const (
	dataFile = "internal/selfcheck/mutation/quickscore/score.json"
	pageFile = "docs/reference/evidence.md"
)

const heading = "\n## Mutations of kube-proxy\n"

//go:embed score.json
var committed []byte

// Score is one measurement.
type Score struct {
	Suite   string `json:"suite"`
	Proxy   string `json:"proxy"`
	Command string `json:"command"`
	// Checks is the number of traffic checks of --quick, and Usable of those that pass in the lab without a mutation.
	Checks    int        `json:"checks"`
	Usable    int        `json:"usable"`
	Mutations []Mutation `json:"mutations"`
}

// Mutation is the result for a mutation that has an effect.
type Mutation struct {
	Name string `json:"name"`
	// Group is its row in the table.
	Group        string `json:"group"`
	Unobservable string `json:"unobservable,omitempty"`
	CaughtBy     string `json:"caughtBy,omitempty"`
}

// Committed returns the score in the repository, or nil if none has been measured.
func Committed() (s *Score) {
	_ = json.Unmarshal(committed, &s) // a test compares it with the evidence page
	return s
}

// Table returns the share of caught mutations by group, in Markdown.
func (s *Score) Table() string {
	share := func(group string, withUnobservable bool) string {
		caught, total := 0, 0
		for _, m := range s.Mutations {
			if (group == "" || m.Group == group) && (withUnobservable || m.Unobservable == "") {
				if total++; m.CaughtBy != "" {
					caught++
				}
			}
		}
		return fmt.Sprintf("%d of %d", caught, total)
	}
	var b strings.Builder
	b.WriteString("| caught | with an effect | also observable in five minutes |\n|---|--:|--:|\n")
	seen := map[string]bool{}
	for _, m := range s.Mutations {
		if !seen[m.Group] {
			seen[m.Group] = true
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", m.Group, share(m.Group, true), share(m.Group, false))
		}
	}
	fmt.Fprintf(&b, "| all | %s | %s |\n", share("", true), share("", false))
	return b.String()
}

// Section returns the section of the evidence page. s may be nil.
func (s *Score) Section() string {
	const intro = heading + "\nThese [mutations](../contributing/mutations.md#score-the-quick-run) make the real kube-proxy ignore session affinity, its timeout or a traffic policy under\n" +
		"a condition that is drawn from the API's fields. One is caught if a traffic check of `run --quick` fails a MUST in the lab.\n\n"
	if s == nil {
		return intro + "The score has not been measured.\n"
	}
	return intro + s.Table() + fmt.Sprintf("\nMeasured on kube-proxy %s with suite %s, of whose %d checks the lab could use %d.\n"+
		"[score.json](../../%s) lists each mutation.\n\n```console\n$ %s\n```\n", s.Proxy, s.Suite, s.Checks, s.Usable, dataFile, s.Command)
}

// aroundSection returns the text of the evidence page before and after the section.
func aroundSection(root string) (before, after string, err error) {
	content, err := os.ReadFile(filepath.Join(root, pageFile))
	if err != nil {
		return "", "", fmt.Errorf("%w; run the command in the root of the repository", err)
	}
	before, rest, found := strings.Cut(string(content), heading)
	if !found {
		return "", "", fmt.Errorf("%s has no section %q; add that heading", pageFile, strings.TrimSpace(heading))
	}
	if i := strings.Index(rest, "\n## "); i >= 0 {
		after = rest[i:]
	}
	return before, after, nil
}

// CanWrite returns an error if root is not a repository that Write can update.
func CanWrite(root string) error {
	_, _, err := aroundSection(root)
	return err
}

// Write saves the score in the repository at root, and replaces its section of the evidence page.
func (s *Score) Write(root string) error {
	before, after, err := aroundSection(root)
	if err != nil {
		return err
	}
	data, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	if err := wholefile.Write(filepath.Join(root, dataFile), append(data, '\n'), 0o644); err != nil {
		return err
	}
	return wholefile.Write(filepath.Join(root, pageFile), []byte(before+s.Section()+after), 0o644)
}
