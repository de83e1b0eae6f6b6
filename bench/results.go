package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// resultsDir is the directory of measurements, with a subdirectory for each version of the program and a file for each machine.
const resultsDir = "results"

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
	Name    string `json:"name"`
	Command string `json:"command"`
	// Commit is the commit of the program, followed by "+" if there were uncommitted changes.
	Commit string    `json:"commit"`
	Date   time.Time `json:"date"`
	// N is the number of runs.
	N int `json:"n"`
	// Wall and Processor are in seconds. Processor is the CPU time of the whole machine, so it includes containers. For a build, it covers only make and its children.
	Wall      Spread `json:"wall"`
	Processor Spread `json:"processor"`
	// Busy is the machine's CPU utilization just before the first run, from 0 to 1. It shows whether other load affected the times.
	Busy float64 `json:"busy"`
	// Memory is the largest resident set of one process of the command, in MiB.
	Memory  Spread `json:"memory,omitzero"`
	Checks  int    `json:"checks,omitempty"`
	Verdict string `json:"verdict,omitempty"`
	// Changes counts the API changes that the last run timed. P50 and P99 are percentiles of the seconds that they took to take effect.
	Changes int     `json:"changes,omitempty"`
	P50     float64 `json:"p50,omitempty"`
	P99     float64 `json:"p99,omitempty"`
}

// Allocator holds the nanoseconds that one allocation and one release take. Full is the percentage of the range that is in use.
type Allocator struct {
	Full       int     `json:"full"`
	Reference  float64 `json:"reference"`
	Kubernetes float64 `json:"kubernetes"`
}

// File holds all measurements of one version on one machine.
type File struct {
	Version    string        `json:"version"`
	Machine    Machine       `json:"machine"`
	Runs       []Measurement `json:"runs,omitempty"`
	Servers    *Servers      `json:"servers,omitempty"`
	Allocators []Allocator   `json:"allocators,omitempty"`
}

func (f *File) path() string { return filepath.Join(resultsDir, f.Version, f.Machine.name()+".json") }

// open reads this machine's saved measurements of the given version. If there are none, it returns a File without measurements.
func open(version string) (*File, error) {
	f := &File{Version: version, Machine: thisMachine()}
	text, err := os.ReadFile(f.path())
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err == nil {
		err = json.Unmarshal(text, f)
	}
	f.Machine = thisMachine()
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
	if err := os.MkdirAll(filepath.Dir(f.path()), 0o755); err != nil {
		return err
	}
	return os.WriteFile(f.path(), append(text, '\n'), 0o644)
}

func readNewestResults() ([]*File, error) {
	versions, err := os.ReadDir(resultsDir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, v := range versions {
		names = append(names, v.Name())
	}
	if len(names) == 0 {
		return nil, errors.New("nothing was measured: run bench runs")
	}
	slices.SortFunc(names, compareVersions)
	paths, err := filepath.Glob(filepath.Join(resultsDir, names[len(names)-1], "*.json"))
	if err != nil {
		return nil, err
	}
	var files []*File
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		f := &File{}
		if err := json.Unmarshal(text, f); err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// compareVersions orders releases by version, and puts other names, such as "devel", last.
func compareVersions(a, b string) int {
	va, vb := strings.HasPrefix(a, "v"), strings.HasPrefix(b, "v")
	switch {
	case va && vb:
		return parseVersion(a).Compare(parseVersion(b))
	case va:
		return -1
	case vb:
		return 1
	}
	return strings.Compare(a, b)
}

func median(values []float64) float64 {
	slices.Sort(values)
	if n := len(values); n%2 == 0 {
		return (values[n/2-1] + values[n/2]) / 2
	}
	return values[len(values)/2]
}
