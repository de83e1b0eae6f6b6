package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/service-conformance/conformance/internal/report/bundle"
)

const reportArgumentHelp = "A report is a report.json, a report directory, or a bundle (directory or .tar.gz); - reads a file from standard input."

func isBundle(path string) bool {
	_, err := os.Stat(filepath.Join(path, bundle.ManifestFile))
	return err == nil || bundle.IsArchive(path)
}

// printJSON prints v as indented JSON. It escapes "#", so that a CI runner cannot mistake any text for a logging command such as "##[error]".
func printJSON(out io.Writer, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return harnessError("%w", err)
	}
	fmt.Fprintln(out, strings.ReplaceAll(string(data), "#", `\u0023`))
	return nil
}
