package cli

import (
	"fmt"
	"io"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/catalogue/buildversion"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/report/catalogues"
)

func newVersion() *cobra.Command {
	short, format := false, "text"
	cmd := &cobra.Command{
		Use:   "version",
		Short: "print the suite version and identify its requirement catalogue",
		Args:  rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch out := cmd.OutOrStdout(); {
			case format == "json":
				digest := publications.Digest()
				return printJSON(out, map[string]string{"version": buildversion.String(), "catalogue": digest, "catalogueVersion": catalogues.Name(digest)})
			case format != "text":
				return usage("--format %s: must be text or json", format)
			case short:
				fmt.Fprintln(out, buildversion.String())
			default:
				printVersion(out)
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&short, "short", false, "print only the suite version")
	addFormatFlag(cmd, &format, "text or json")
	return cmd
}

func printVersion(out io.Writer) {
	fmt.Fprintf(out, "conformance %s %s %s/%s\n", buildversion.String(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	fmt.Fprintf(out, "catalogue %s\n", publications.Digest())
	fmt.Fprintf(out, "catalogue version %s\n", catalogues.Name(publications.Digest()))
}
