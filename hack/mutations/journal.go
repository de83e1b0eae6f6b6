//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

type outcome string

const (
	passed outcome = "passed"
	// failed is a failure that is not a known deviation. In a trial, the mutation has also altered an object of the check.
	failed outcome = "failed"
	// disturbed is a failure, or no verdict, in a run whose other mutations may have broken a proxy. The trial is repeated alone.
	disturbed    outcome = "disturbed"
	inconclusive outcome = "inconclusive"
)

// result is one execution of a check: a trial of a mutation, or the baseline without one.
type result struct {
	Proxy    string  `json:"proxy"`
	Check    string  `json:"check"`
	Mutation string  `json:"mutation,omitempty"`
	Outcome  outcome `json:"outcome"`
	Seconds  float64 `json:"seconds"`
	Detail   string  `json:"detail,omitempty"`
	// Reached are the mutations that would have altered an object of the check in the baseline.
	Reached []string `json:"reached,omitempty"`
	// Enumerated is how many mutations there were when the baseline was recorded. Reached says nothing about later ones.
	Enumerated int `json:"enumerated,omitempty"`
}

// journal holds the results for one version and mode of kube-proxy, and appends them to a file if it has one.
type journal struct {
	path, proxy string
	baselines   map[string]result
	trials      map[reach][]outcome
}

func openJournal(path, proxy string) (*journal, error) {
	j := &journal{path: path, proxy: proxy, baselines: map[string]result{}, trials: map[reach][]outcome{}}
	if path == "" {
		return j, nil
	}
	stored, err := readLines[result](path)
	for _, r := range stored {
		if r.Proxy == "" || r.Check == "" {
			err = fmt.Errorf("%s has a line that is not the result of a check", path)
		} else if r.Proxy == proxy && (r.Mutation != "" || r.Enumerated == len(mutation.All())) {
			j.note(r)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("--journal: %w; specify a journal or a new file", err)
	}
	return j, os.MkdirAll(filepath.Dir(path), 0o755)
}

func (j *journal) note(r result) {
	if r.Mutation == "" {
		j.baselines[r.Check] = r
		return
	}
	key := reach{r.Check, r.Mutation}
	j.trials[key] = append(j.trials[key], r.Outcome)
}

func (j *journal) add(r result) error {
	if r.Proxy = j.proxy; r.Mutation == "" {
		r.Enumerated = len(mutation.All())
	}
	j.note(r)
	if j.path == "" {
		return nil
	}
	return appendLine(j.path, r)
}

// appendLine appends a line of JSON in one write, so that several processes can share the file.
func appendLine(path string, value any) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(f).Encode(value), f.Close())
}

// readLines reads what appendLine wrote. A missing file has no lines.
func readLines[T any](path string) (values []T, err error) {
	content, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range bytes.Lines(content) {
		var value T
		if err := json.Unmarshal(line, &value); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, len(values)+1, err)
		}
		values = append(values, value)
	}
	return values, nil
}
