package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/service-conformance/conformance/internal/catalogue/buildversion"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/run/anonymize"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
	"github.com/service-conformance/conformance/internal/util/owned"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

func newCertify() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "certify --implementation FILE",
		Short: "test everything an implementation claims, and write a certification bundle",
		Long: `Test everything that an implementation file claims, and write a bundle as a directory and a .tar.gz archive.
The bundle holds the reports, the implementation file, versions and checksums. Placeholders replace your commands, local paths,
and the names and addresses of your cluster. Use "conformance report verify" to verify it.

Every check of a MUST runs; --slow adds the slow checks of other levels, and larger samples.
A failure is a known deviation only if Kubernetes of the same release fails that check in
its default configuration. The implementation file must set organization, project, version, url and contact. A Kubernetes
distribution claims "profiles: [distribution]", which one disposable cluster with two workers completes.

The exit codes are those of run, except that an untested MUST requirement of a claimed profile exits 2, unless it is out of
scope: it needs another Service CIDR, node port range or IP family, a third node, or control of the cluster's components.`,
		Example: `  conformance certify --implementation implementation.yaml --tier kind --out example-proxy-1.2.0
  conformance certify --implementation implementation.yaml --tier lab --proxy-command 'example-proxy --kubeconfig={kubeconfig}'`,
		Args: rejectArguments,
	}
	out := cmd.Flags().String("out", "conformance-bundle", "directory for the bundle, which must not exist; the archive is written next to it")
	sign := cmd.Flags().String("sign", "", "minisign secret key to sign the bundle with; its password is read from "+passwordEnvVar)
	f := newRunFlags(cmd)
	for _, o := range f.optionTable {
		if o.Traits&options.NoCertify != 0 {
			f.flagSet.Lookup(o.Name).Hidden = true
		}
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		signalHandler.handleClosedPipe()
		if err := f.readConfig(); err != nil {
			return err
		}
		return f.withConfigHint(f.certify(cmd.Context(), cmd.OutOrStdout(), *out, *sign))
	}
	return cmd
}

func (f *runFlags) certify(ctx context.Context, out io.Writer, dir, sign string) error {
	if name := f.flagRejectedByCertify(); name != "" {
		return usage("--%s cannot be used with certify, which tests the whole claim with the built-in known deviations", name)
	}
	if f.implementationFile == "" {
		return usage("certify requires --implementation (see fixtures/implementation.example.yaml)")
	}
	claimed, err := readImplementation(f.implementationFile)
	switch {
	case err != nil:
		return usage("%w", err)
	case claimed.Submitter == nil:
		return usage("%s: add organization, project, version, url and contact to identify the submitter", f.implementationFile)
	}
	if _, err := os.Stat(dir); err == nil && !f.resume {
		return usage("--out %s exists; specify a new directory, or continue an unfinished run with --resume", dir)
	}
	var key *bundle.Key
	if sign != "" {
		if key, err = bundle.ReadKey(sign, signingKeyPassword); err != nil {
			return usage("--sign: %w", err)
		}
	}
	claim, err := yamlfile.ReadFile(f.implementationFile)
	if err != nil {
		return usage("%w", err)
	}
	f.ReportDir, f.Certificate, f.bundle = dir, true, anonymize.New()
	if f.essentialFlagForCertify() {
		f.setFlag("essential", true)
	}
	f.setFlag("slow", true) // some MUST requirements have only slow checks
	program, err := executableDigest()
	if err != nil {
		return harnessError("%w", err)
	}
	makeRoom := owned.Bundle.SetAside
	if f.resume {
		makeRoom = owned.Bundle.Check
	}
	if err := makeRoom(filepath.Clean(dir) + ".tar.gz"); err != nil {
		return usage("--out: %w", err)
	}
	runErr := f.run(ctx, out)
	if _, err := os.Stat(filepath.Join(dir, report.JSONFile)); err != nil || bundle.Is(dir) || f.resume && !f.reportWritten {
		return runErr // nothing was tested, or a child process in the lab's network namespace has already written the bundle
	}
	arguments, err := f.bundle.Write(dir, anonymize.Inputs{
		Flags: f.flagSet, Arguments: f.forReport(f.Arguments), Paths: []string{f.configFile, sign},
		Implementation: claim, KindConfigs: f.kind.fileContents, Out: out,
	})
	if err != nil {
		return harnessError("anonymize the bundle: %w", err)
	}
	if len(withoutFlags(arguments, "--seed")) == len(arguments) {
		arguments = append(arguments, "--seed", fmt.Sprint(f.Seed))
	}
	archive, err := bundle.Seal(dir, bundle.Manifest{
		Created: time.Now().UTC().Truncate(time.Second), Suite: buildversion.String(), Program: program, Catalogue: publications.Digest(), Reproduce: commandLine(arguments),
	}, key)
	if err != nil {
		return harnessError("%w", err)
	}
	fmt.Fprintf(out, "bundle: %s\n", archive)
	if runErr != nil {
		return runErr
	}
	return checkProfilesCovered(out, dir)
}

func (f *runFlags) flagRejectedByCertify() string {
	for _, o := range f.optionTable {
		if o.Traits&options.NoCertify != 0 && f.flagSet.Changed(o.Name) {
			return o.Name
		}
	}
	return ""
}

// checkProfilesCovered prints the profiles that the bundle in dir cannot certify because a MUST requirement was not tested, and fails if any exist.
func checkProfilesCovered(out io.Writer, dir string) error {
	r, err := report.Open(dir)
	if err != nil {
		return harnessError("%w", err)
	}
	uncovered := bundle.Uncovered(r)
	if len(uncovered) == 0 {
		return nil
	}
	for _, line := range uncovered {
		fmt.Fprintf(out, "not certified: %s\n", line)
	}
	fmt.Fprintln(out, "`conformance report verify` will reject this bundle; test the missing requirements, or claim fewer profiles in the implementation file")
	return &exitError{code: report.ExitUnknown}
}

const passwordEnvVar = "CONFORMANCE_SIGN_PASSWORD"

func signingKeyPassword() (string, error) {
	if password, there := os.LookupEnv(passwordEnvVar); there {
		return password, nil
	}
	return "", fmt.Errorf("the key is encrypted: put its password into %s", passwordEnvVar)
}

var executableDigest = sync.OnceValues(func() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	return nodebinaries.Digest(self)
})

// essentialFlagForCertify returns the value that certify uses for --essential: the value that the user passed, or else true unless --slow is set.
func (f *runFlags) essentialFlagForCertify() bool {
	return f.Essential || !f.Slow && !f.flagSet.Changed("essential")
}
