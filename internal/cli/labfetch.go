package cli

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/tier/lab/download"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

func newLabFetch() *cobra.Command {
	var o programs.FetchOptions
	var mirrors []string
	var sums string
	cmd := &cobra.Command{
		Use:   "fetch",
		Short: "download Kubernetes, etcd and CoreDNS release binaries ahead of a run",
		Long: `Download release binaries of Kubernetes (from dl.k8s.io), etcd and CoreDNS (from GitHub) into the cache used by "run --tier lab" and "lab up".

All SHA-256 checksums are verified before anything is installed. Run the command again to resume an interrupted download.
HTTPS_PROXY and NO_PROXY are respected.

The service controller, which provisions load balancers, has no release binary. The first run that needs it builds it, as does "lab build".`,
		Example: `  conformance lab fetch && conformance run --tier lab
  conformance lab fetch --kubernetes-version v1.36.3
  conformance lab fetch --from https://mirror.example/k8s
  conformance lab fetch --from dl.k8s.io=https://mirror.example/k8s --from github.com=https://mirror.example/github`,
		Args: rejectArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if len(mirrors) == 0 {
				if o.Sources, err = programs.SourcesFromEnvironment(); err != nil {
					return usage("%w", err)
				}
			} else if o.Sources, err = programs.ParseSources(mirrors); err != nil {
				return usage("--from: %w", err)
			}
			if sums != "" {
				text, err := os.ReadFile(sums)
				if err != nil {
					return usage("read checksums: %w", err)
				}
				if o.Sums, err = download.ParseSums(string(text), ""); err != nil {
					return usage("--sha256-file %s: %w", sums, err)
				}
			}
			out := cmd.OutOrStdout()
			progress := newLabProgress(out)
			o.Say, o.Progress = progress.printLine, progress.showDownload
			got, err := programs.Fetch(cmd.Context(), o)
			progress.clearLine()
			if err != nil {
				if e := errorIfInterrupted(cmd.Context(), err); e != nil {
					return &exitError{code: 2, err: errors.New("interrupted; run the command again to resume the download")}
				}
				return usage("%w", err)
			}
			printFetchSummary(out, got)
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.Version, "kubernetes-version", programs.DefaultVersion, "Kubernetes version")
	flags.StringVar(&o.EtcdVersion, "etcd-version", "", "etcd version (default: chosen to match the Kubernetes version)")
	flags.StringArrayVar(&mirrors, "from", nil, "URL of a mirror that serves the paths of dl.k8s.io and github.com, or HOST=URL to mirror one of them (default: $"+programs.SourcesVariable+")")
	flags.StringVar(&sums, "sha256-file", "", "checksums of all downloads, in sha256sum format (default: the published checksums)")
	return cmd
}

func printFetchSummary(out io.Writer, got *programs.Fetched) {
	if len(got.New) == 0 {
		fmt.Fprintln(out, "nothing to fetch: all binaries are cached")
	}
	fmt.Fprintf(out, "Kubernetes %s, etcd %s: %s\n", got.Version, got.EtcdVersion, got.Dir)
	for _, c := range slices.Sorted(maps.Keys(got.Lacking)) {
		fmt.Fprintf(out, "%s is unavailable: %s; `conformance lab build` or the first run that needs it builds it\n", c, got.Lacking[c])
	}
}
