//go:build linux

package main

import (
	"encoding/json"
	"os"
	"slices"
	"time"
)

const resultsFile = "hack/measure/results.json"

// Spread summarizes repeated measurements of one figure.
type Spread struct {
	Median float64 `json:"median"`
	Min    float64 `json:"min"`
	Max    float64 `json:"max"`
}

func spreadOf(values []float64) Spread {
	return Spread{Median: median(values), Min: slices.Min(values), Max: slices.Max(values)}
}

// Measurement holds the time and memory that a command used.
type Measurement struct {
	Name    string    `json:"name"`
	Command string    `json:"command"`
	Date    time.Time `json:"date"`
	// N is the number of runs.
	N int `json:"n"`
	// Wall and Processor are in seconds. Processor is the CPU time of the whole machine, so it includes containers. For a build, it covers only make and its children.
	Wall      Spread `json:"wall"`
	Processor Spread `json:"processor"`
	// Busy is the machine's CPU utilization just before the first run, from 0 to 1. It shows whether other load affected the times.
	Busy float64 `json:"busy"`
	// Memory is the largest resident set of one process of the command, in MiB.
	Memory  Spread `json:"memory,omitzero"`
	Verdict string `json:"verdict,omitempty"`
	// Changes counts the API changes that the last run timed. P50 and P99 are percentiles of the seconds that they took to take effect.
	Changes int     `json:"changes,omitempty"`
	P50     float64 `json:"p50,omitempty"`
	P99     float64 `json:"p99,omitempty"`
}

// File holds the current measurements, which are all from one machine.
type File struct {
	Machine Machine       `json:"machine"`
	Runs    []Measurement `json:"runs"`
}

// open reads the saved measurements. It drops those of another machine.
func open() (*File, error) {
	f := &File{}
	text, err := os.ReadFile(resultsFile)
	if err == nil {
		err = json.Unmarshal(text, f)
	}
	if f.Machine != thisMachine() {
		f = &File{Machine: thisMachine()}
	}
	return f, err
}

// putMeasurement adds m to f.Runs, replacing any measurement of the same name. It keeps f.Runs in the order of the cases table.
func (f *File) putMeasurement(m Measurement) {
	f.Runs = slices.DeleteFunc(f.Runs, func(old Measurement) bool { return old.Name == m.Name })
	f.Runs = append(f.Runs, m)
	slices.SortStableFunc(f.Runs, func(a, b Measurement) int { return caseIndex(a.Name) - caseIndex(b.Name) })
}

func (f *File) save() error {
	text, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(resultsFile, append(text, '\n'), 0o644)
}

func median(values []float64) float64 {
	slices.Sort(values)
	if n := len(values); n%2 == 0 {
		return (values[n/2-1] + values[n/2]) / 2
	}
	return values[len(values)/2]
}
