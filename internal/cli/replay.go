package cli

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/service-conformance/conformance/internal/engine/searching"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// readFindings reads the files of --replay. A directory stands for its JSON files.
func readFindings(paths []string) (all []search.Finding, err error) {
	for _, path := range paths {
		files := []string{path}
		if entries, err := os.ReadDir(path); err == nil {
			files = nil
			for _, e := range entries {
				if filepath.Ext(e.Name()) == ".json" {
					files = append(files, filepath.Join(path, e.Name()))
				}
			}
		}
		if len(files) == 0 {
			return nil, fmt.Errorf("--replay: %s has no .json file; a search saves its findings below its report directory, in %s/", path, search.Folder)
		}
		for _, file := range files {
			f, err := readFinding(file)
			if err != nil {
				return nil, fmt.Errorf("--replay: %w", err)
			}
			f.File = file
			all = append(all, f)
		}
	}
	return all, nil
}

func readFinding(path string) (f search.Finding, err error) {
	data, err := yamlfile.ReadFile(path)
	if err != nil {
		return f, err
	}
	switch err = yamlfile.Unmarshal(path, data, &f); {
	case f.Format > search.Format:
		return f, fmt.Errorf("%s has format %d, but this release reads %d; use a newer one", path, f.Format, search.Format)
	case err != nil || f.Format != search.Format:
		return f, fmt.Errorf("%w; specify a file from the directory %s/ of a search", cmp.Or(err, fmt.Errorf("%s is not a finding", path)), search.Folder)
	}
	if err := searching.Validate(&f); err != nil {
		return f, fmt.Errorf("%s: %w", path, err)
	}
	return f, nil
}
