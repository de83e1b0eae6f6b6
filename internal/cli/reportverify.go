package cli

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

func newReportVerify() *cobra.Command {
	against, public, conformant := "", "", false
	cmd := &cobra.Command{
		Use:   "verify BUNDLE...",
		Short: "verify the checksums, verdicts and completeness of bundles",
		Long: `Verify bundles written by conformance certify, as directories or .tar.gz archives. Verdicts, counts and completeness are recomputed
with the catalogue that the bundle was written with. Each finding is one line. Notes say what could not be confirmed.
For a valid bundle, it says whether the bundle is signed, and prints the summary of the run.
A report.json or a report directory is checked too, but has no claim or checksums and is never a certificate.

Exit codes: 0 the bundle is valid, whatever its verdict; 1 there are findings; 2 the report is consistent, but is not a bundle.
With --require-conformant, a valid bundle that is no certificate of conformance exits 1 too.`,
		Example: `  conformance report verify example-proxy-1.2.0.tar.gz
  conformance report verify submitted/ --against repeated/`,
		Args: requireArguments(cobra.MinimumNArgs(1), "specify a bundle: a directory or a .tar.gz"),
		RunE: func(cmd *cobra.Command, args []string) error {
			suite, err := currentSuiteInfo()
			if err != nil {
				return harnessError("%w", err)
			}
			v := bundleVerifier{suite: suite, comparedPath: against}
			if public != "" {
				if v.key, err = bundle.ReadPublicKey(public); err != nil {
					return usage("--key: %w", err)
				}
			}
			if against != "" {
				if v.comparedReport, err = readVerifiedReport(against); err != nil {
					return usage("--against: %w", err)
				}
			}
			code := 0
			for _, name := range args {
				r, findings, notes, err := v.verify(name)
				if err != nil {
					return usage("%w", err)
				}
				say := func(text string) { fmt.Fprintln(cmd.OutOrStdout(), plaintext.Line(name+": "+text)) }
				for _, finding := range findings {
					say(finding)
				}
				if len(findings) > 0 {
					say("not valid, so it certifies nothing")
					code = report.ExitNonConformant
					continue
				}
				for _, note := range notes {
					say(note)
				}
				o, status := r.Overview(), "valid"
				switch {
				case !isBundle(name) && name != standardStream:
					status, code = "consistent, but not a certificate (it is not a bundle)", cmp.Or(code, report.ExitUnknown)
				case o.Reference:
					status = "valid, but not a certificate (the run tested the built-in reference)"
				}
				if conformant && (o.Reference || r.ExitCode() != report.ExitConformant) {
					code = report.ExitNonConformant
				}
				say(fmt.Sprintf("%s; %s: %s", status, o.Title, r.VerdictLine()))
				say(fmt.Sprintf("catalogue %s; the scope is %s", o.Catalogue, o.Scope))
				r.WriteStoredSummary(cmd.OutOrStdout())
			}
			if code != 0 {
				return &exitError{code: code}
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&against, "against", "", "another run of the same claim, whose verdicts must match")
	cmd.Flags().BoolVar(&conformant, "require-conformant", false, "exit 1 unless each bundle is of a real implementation that passed")
	cmd.Flags().StringVar(&public, "key", "", "minisign public key that the bundles must be signed with")
	return cmd
}

type bundleVerifier struct {
	suite          bundle.Suite
	key            *bundle.PublicKey
	comparedPath   string
	comparedReport *report.Report
}

// verify checks a bundle or a plain report. It returns an error only if path cannot be read.
func (v *bundleVerifier) verify(path string) (r *report.Report, findings, notes []string, err error) {
	var files bundle.Files
	if _, err := os.Stat(path); err != nil || isBundle(path) {
		if files, err = bundle.Open(path); err != nil {
			return nil, nil, nil, err
		}
		r, findings, notes = bundle.Verify(files, v.suite)
	} else if r, err = report.Open(path); err != nil {
		if filepath.Ext(reportJSONPath(path)) != ".json" { // a file without the .json extension is a wrong path, not a corrupt report
			return nil, nil, nil, err
		}
		findings = []string{strings.TrimPrefix(err.Error(), path+": ")}
	} else {
		findings, notes = bundle.VerifyResults(r)
	}
	for i := range notes {
		notes[i] = "note: " + notes[i]
	}
	switch _, signed := files[bundle.SignatureFile]; {
	case v.key != nil:
		if finding := files.VerifySignature(v.key); finding != "" {
			findings = append(findings, finding)
		} else {
			notes = append(notes, "signed with the key of --key")
		}
	case signed:
		notes = append(notes, "signed, but not checked: verify the signature with --key")
	case files != nil:
		notes = append(notes, "not signed, so nothing shows who made it")
	}
	if v.comparedReport != nil && r != nil {
		for _, difference := range bundle.Compare(r, v.comparedReport) {
			findings = append(findings, "differs from "+v.comparedPath+": "+difference)
		}
	}
	return r, findings, notes, nil
}

func readVerifiedReport(path string) (*report.Report, error) {
	suite, err := currentSuiteInfo()
	if err != nil {
		return nil, err
	}
	r, findings, _, err := (&bundleVerifier{suite: suite}).verify(path)
	if len(findings) > 0 {
		return nil, fmt.Errorf("%s: %s", path, findings[0])
	}
	return r, err
}

// currentSuiteInfo describes this binary, for verifying bundles.
func currentSuiteInfo() (bundle.Suite, error) {
	program, err := executableDigest()
	return bundle.Suite{Program: program, ReadClaim: parseBundleClaim}, err
}
