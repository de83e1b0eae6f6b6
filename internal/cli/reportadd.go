package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/report/collection"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

func newReportAdd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add BUNDLE.tar.gz",
		Short: "verify a bundle, and add it to the published reports for a pull request",
		Long: `Verify a bundle, copy it to IMPLEMENTATION/VERSION/MODE/bundle.tar.gz in a directory of reports, and update the index and badges.
The path is derived from the project and version in the bundle. Another bundle at that path is never replaced.`,
		Example: "  conformance report add bundle.tar.gz --to conformance/reports",
		Args:    requireArguments(cobra.ExactArgs(1), "specify one bundle: the .tar.gz that certify wrote"),
	}
	to := cmd.Flags().String("to", "reports", "existing directory of reports, such as reports/ in a clone of this project")
	mode := cmd.Flags().String("mode", "", `name of the configuration (default: the implementation file's variant, kube-proxy's mode, or "default")`)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return addBundle(cmd.OutOrStdout(), args[0], *to, *mode)
	}
	return cmd
}

func addBundle(out io.Writer, archive, dir, mode string) error {
	switch {
	case isDirectory(archive):
		return usage("%s is a directory; specify the .tar.gz that certify wrote", archive)
	case !isDirectory(dir):
		return usage("%s is not a directory; set --to to reports/ in a clone of this project", dir)
	}
	suite, err := currentSuiteInfo()
	if err != nil {
		return harnessError("%w", err)
	}
	e, err := collection.Read(archive, mode, suite)
	if err != nil {
		return usage("%s was not added: %w", archive, err)
	}
	if e.Report.Migrated() {
		return usage("%s was not added: an earlier release wrote it, so its verdicts cannot be recomputed; certify again with this one", archive)
	}
	all, err := openBundleCollection(dir)
	if err != nil && !errors.Is(err, collection.ErrEmpty) {
		return err
	}
	place := filepath.Join(dir, filepath.FromSlash(e.Path()))
	at := slices.IndexFunc(all, func(other collection.Entry) bool { return other.Path() == e.Path() })
	if at < 0 {
		all = append(all, *e)
	} else if !bytes.Equal(all[at].Archive, e.Archive) {
		return usage("%s has another bundle; remove that directory, or name this configuration with --mode", place)
	}
	files, err := collection.Index(all)
	if err != nil {
		return harnessError("%w", err)
	}
	if at < 0 {
		files[path.Join(e.Path(), collection.BundleFile)] = e.Archive
	}
	if err := writeCollectionFiles(dir, files); err != nil {
		return err
	}
	if publications.Find(e.Report.Catalogue) == nil {
		fmt.Fprintln(os.Stderr, "warning: the bundle's catalogue is unpublished, so later releases may not verify it; see reports/CONTRIBUTING.md")
	}
	fmt.Fprintln(out, plaintext.Line(fmt.Sprintf("valid; %s: %s", e.Report.Title(), e.Report.VerdictLine())))
	fmt.Fprintf(out, "added %s, and updated %s\ncommit the changes in %s, and open a pull request\n", place, filepath.Join(dir, collection.IndexFile), dir)
	return nil
}
