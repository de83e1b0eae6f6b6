// Package search holds the record of a random search (--explore), and the file in which it saves a history that failed.
package search

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
)

// Task is what a search is given.
type Task struct {
	// Requirement is that of the search's check.
	Requirement spec.ID
	// Replay lists the findings to run first. Duration is how long to search in all.
	Replay   []Finding
	Duration time.Duration
	// Random draws the histories. Nothing else uses it, so that a seed repeats them whatever the timing.
	Random *rand.Rand
	// Record is part of the check's result, and the search keeps it current.
	Record *Record
}

// Record says how far a search got, and what it found.
type Record struct {
	// Name says what the search is about, such as "traffic".
	Name      string `json:"name"`
	Histories int    `json:"histories"`
	Steps     int    `json:"steps"`
	// Values counts the different settings of Services. Combinations counts the pairs of a setting and a change or probe.
	Values       int     `json:"values"`
	Combinations int     `json:"combinations"`
	Seconds      float64 `json:"seconds"`
	// LastNewSeconds is when it last tried a new combination.
	LastNewSeconds float64 `json:"lastNewSeconds"`
	Ended          End     `json:"ended"`
	// Replayed has the Digest of each finding that it replayed to the end.
	Replayed []string  `json:"replayed,omitempty"`
	Findings []Finding `json:"findings,omitempty"`
}

// End is the reason why a search ended. Each is a key of the translations, after "search-".
type End string

// A search is CutShort by an interruption or by its environment. It ends by Leaks if a known bug would use up a range.
const (
	CutShort   End = "cut-short"
	TimeUp     End = "time-up"
	Failure    End = "failure"
	Leaks      End = "leaks"
	ReplayOnly End = "replay-only"
)

// Format is the version of a finding's file. Users keep those files, so every later release must read this one.
const Format = 1

// Finding is a history that failed. Its JSON is the file that --replay takes.
type Finding struct {
	Format      int     `json:"format"`
	Search      string  `json:"search"`
	Requirement spec.ID `json:"requirement"`
	// Number is how many histories a search with the same seed runs until it has met this one. It is 0 if that is unknown.
	Number  int             `json:"number,omitempty"`
	History json.RawMessage `json:"history"`
	// File is where --replay read it.
	File string `json:"-"`
}

// Given identifies a finding that a run was asked to replay.
type Given struct {
	File        string  `json:"file"`
	Search      string  `json:"search"`
	Requirement spec.ID `json:"requirement"`
	Digest      string  `json:"digest"`
}

// Digest identifies the history, however its JSON is laid out.
func (f *Finding) Digest() string {
	var value any
	_ = json.Unmarshal(f.History, &value) // a json.RawMessage that was decoded or encoded is valid
	data, _ := json.Marshal(value)
	return fmt.Sprintf("%.4x", sha256.Sum256(data))
}

// Folder is the subdirectory of a report directory that has the findings.
const Folder = "findings"

// Path returns the name of the finding's file below the report directory.
func (f *Finding) Path() string {
	name := "finding"
	if spec.Default().Get(f.Requirement) != nil { // a report can name anything
		name = string(f.Requirement)
	}
	return fmt.Sprintf("%s/%s-%s.json", Folder, name, f.Digest())
}
