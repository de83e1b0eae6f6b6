package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Open reads a report from a file or a report directory. If a run ended without writing its report, Open builds one from the
// partial results. It rejects the same input as Decode.
func Open(path string) (*Report, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("read report: %w", err)
	}
	if info.IsDir() {
		folder := path
		path = filepath.Join(folder, JSONFile)
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			if _, err := os.Stat(filepath.Join(folder, partialFile)); err == nil {
				return openPartial(filepath.Join(folder, partialFile))
			}
			return nil, fmt.Errorf("read report: %s contains no %s", folder, JSONFile)
		}
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read report: %w", err)
	}
	defer f.Close()
	return Read(path, f)
}

// Read reads report.json from a stream. name is used in errors.
func Read(name string, in io.Reader) (*Report, error) {
	data, err := readWithinLimits(name, in)
	if err != nil {
		return nil, err
	}
	r, err := Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}

func readBounded(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read report: %w", err)
	}
	defer f.Close()
	return readWithinLimits(path, f)
}

func readWithinLimits(name string, in io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(in, maxReportSize+1))
	if err == nil {
		err = checkLimits(data)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return data, nil
}

// Decode parses report.json. It rejects input that is not a report, has a newer schema, or names requirements that this binary does not
// know. It also rejects a report whose summary or verdicts do not follow from its checks. The error is one line.
func Decode(data []byte) (*Report, error) {
	if err := checkLimits(data); err != nil {
		return nil, err
	}
	var head struct {
		SchemaVersion *int   `json:"schemaVersion"`
		SuiteVersion  string `json:"suiteVersion"`
	}
	switch err := json.Unmarshal(data, &head); {
	case err != nil:
		return nil, fmt.Errorf("not a report, or truncated: %w", err)
	case head.SchemaVersion == nil:
		return nil, errors.New("not a conformance report: it has no schemaVersion")
	case *head.SchemaVersion > SchemaVersion:
		return nil, fmt.Errorf("the report has schema version %d, but this binary reads up to %d: use conformance %s or later", *head.SchemaVersion, SchemaVersion, visible(head.SuiteVersion))
	case *head.SchemaVersion < 1:
		return nil, fmt.Errorf("invalid schema version %d", *head.SchemaVersion)
	}
	var r Report
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("not a valid report: %w", err)
	}
	r.renameChecks()
	r.resolveBlocked()
	r.renameRow(earlierAffinityRow, affinityRow)
	if problems := r.Problems(); len(problems) > 0 {
		return nil, problems[0]
	}
	if r.Migrated() {
		r.migrate()
	}
	return &r, nil
}
