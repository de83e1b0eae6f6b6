package cli

import (
	"context"
	"io"
	"net/http"

	"github.com/spf13/cobra"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/selfcheck/differential"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

func newDifferential() *cobra.Command {
	return newGroup("differential", "compare an API server with recorded responses of kube-apiserver", newDifferentialReplay())
}

func newDifferentialReplay() *cobra.Command {
	kubeconfig := ""
	cmd := &cobra.Command{
		Use:   "replay [FILE...]",
		Short: "replay recorded requests and show unexpected responses",
		Long: `Replay recorded test cases and show the responses that differ from the recording. With no files, the built-in cases are used
(docs/differential.md). Requests go to an in-process reference implementation, or to the API server in --kubeconfig.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			cases, err := loadDifferentialCases(args)
			if err != nil {
				return usage("%w", err)
			}
			if kubeconfig == "" {
				server, stop, err := startReferenceServer()
				if err != nil {
					return harnessError("%w", err)
				}
				defer stop()
				return replayCases(cmd.Context(), cmd.OutOrStdout(), server, cases)
			}
			config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
			if err != nil {
				return usage("--kubeconfig %s: %w", kubeconfig, err)
			}
			client, err := rest.HTTPClientFor(config)
			if err != nil {
				return usage("--kubeconfig %s: %w", kubeconfig, err)
			}
			return replayCases(cmd.Context(), cmd.OutOrStdout(), differential.Server{Client: client, URL: config.Host}, cases)
		},
	}
	cmd.Flags().StringVar(&kubeconfig, "kubeconfig", "", "kubeconfig of an API server to compare with kube-apiserver's recorded responses")
	return cmd
}

// loadDifferentialCases reads the cases in files, or the built-in cases if files is empty.
func loadDifferentialCases(files []string) ([]differential.Case, error) {
	if len(files) == 0 {
		return differential.Recorded()
	}
	cases := make([]differential.Case, len(files))
	for i, file := range files {
		data, err := yamlfile.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if cases[i], err = differential.Parse(file, data); err != nil {
			return nil, err
		}
	}
	return cases, nil
}

// startReferenceServer starts a dual-stack reference API server in this process.
func startReferenceServer() (differential.Server, func(), error) {
	reference, err := apiserver.New(apiserver.Options{ServiceCIDRs: differential.RecordedRanges()})
	if err != nil {
		return differential.Server{}, nil, err
	}
	if err := reference.Start(); err != nil {
		return differential.Server{}, nil, err
	}
	server := differential.Server{Client: &http.Client{Transport: reference}, URL: reference.URL(), Reference: true}
	return server, func() { _ = reference.Close() }, nil // an error does not matter, because the process is about to exit
}

func replayCases(ctx context.Context, out io.Writer, server differential.Server, cases []differential.Case) error {
	same, err := differential.ReplayAll(ctx, out, server, cases)
	if err != nil {
		return harnessError("%w", err)
	}
	if !same {
		return &exitError{report.ExitNonConformant, nil}
	}
	return nil
}
