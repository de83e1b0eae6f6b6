package pipeline

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// SetAside moves the results of an earlier run out of the way, so that they do not look current however this run ends.
// It fails if a report would overwrite a file that this program did not write.
func (o *Output) SetAside() error {
	if info, err := os.Stat(o.ReportDir); err != nil || !info.IsDir() || o.KeepsEarlier {
		return nil //nolint:nilerr // then it holds no results
	}
	folder, err := report.OpenFolder(o.ReportDir)
	if err != nil {
		return err
	}
	return folder.Close()
}

// openReportDir opens the report directory. It returns nil and no error if the run writes no report files.
func (o *Output) openReportDir() (*report.Folder, error) {
	if o.ReportDir == "" {
		return nil, nil
	}
	return report.OpenFolder(o.ReportDir)
}

// Finish writes r to the report directory, unless folder is nil, and prints the summary of r. internalError says that the
// process will exit with report.ExitHarness, as it does if a file cannot be written.
func (o *Output) Finish(folder *report.Folder, r *report.Report, internalError bool) (err error) {
	var paths []string
	if folder != nil {
		paths, err = folder.Finish(r)
	}
	if o.Metrics != "" {
		_, writeErr := r.WriteFormats(filepath.Dir(o.Metrics), report.FormatNamed(report.MetricsFormat).As(filepath.Base(o.Metrics)))
		err = errors.Join(err, writeErr)
	}
	if o.OnReport != nil && err == nil {
		o.OnReport(r)
	}
	if o.Part { // the parent process prints one summary for all clusters
		return err
	}
	r.WriteFailuresOf(o.Out, o.Palette, o.ReportDir, o.Rerun)
	if o.Rerun != nil && (r.NotRun > 0 || r.Summary.Requirements.Unknown > 0 || len(r.Roots) > 1) {
		if command := o.Rerun(nil); command != "" {
			fmt.Fprintf(o.Out, "rerun: %s\n", plaintext.Lines(command))
		}
	}
	code := r.ExitCode()
	if internalError || err != nil {
		code = report.ExitHarness
	}
	r.WriteSummaryExiting(o.Out, o.Palette, code)
	if len(paths) > 0 {
		dir := filepath.Dir(paths[0])
		for i := range paths {
			paths[i] = filepath.Base(paths[i])
		}
		fmt.Fprintf(o.Out, "reports: %s%c (%s)\n", dir, filepath.Separator, strings.Join(paths, ", "))
	}
	if o.PrintReport {
		data, encodeErr := json.Marshal(r)
		_, writeErr := fmt.Fprintln(o.Out, strings.ReplaceAll(string(data), "##", `#\u0023`)) // CI runners read ##[command] anywhere in a line
		err = errors.Join(err, encodeErr, writeErr)
	}
	return err
}
