package runner

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/util/processgroup"
	"github.com/service-conformance/conformance/internal/util/redact"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

const onFailureTimeout = 2 * time.Minute

// runOnFailure runs the command of --on-failure, and returns how it ended. Its output may be large or private, so it is streamed
// to the terminal and never enters the report. Ginkgo's workers have their parent call it, because they lack the user's
// working directory and standard error.
func (o *Options) runOnFailure(ctx context.Context, check, namespace string, access candidate.Access) string {
	ctx, cancel := context.WithTimeout(ctx, onFailureTimeout)
	defer cancel()
	folder, err := scratch.New("on-failure")
	if err != nil {
		return err.Error()
	}
	defer folder.Remove()
	kubeconfig, err := writeKubeconfig(filepath.Join(folder.Path, "kubeconfig"), access)
	if err != nil {
		return err.Error()
	}
	redact.SecretsIn(o.OnFailure)
	cmd := exec.CommandContext(ctx, "sh", "-c", o.OnFailure)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "CONFORMANCE_SIGN_") }) // keep the signing key's password private
	cmd.Env = append(cmd.Env, "KUBECONFIG="+kubeconfig, "CONFORMANCE_FAILED_CHECK="+checkid.Of(check), "CONFORMANCE_FAILED_NAMESPACE="+namespace)
	processgroup.Own(cmd)
	cmd.Cancel, cmd.WaitDelay = func() error { return processgroup.Kill(cmd.Process) }, time.Second
	output := &redactedLines{out: cmp.Or[io.Writer](o.OnFailureOutput, os.Stderr)}
	cmd.Stdout, cmd.Stderr = output, output
	err = cmd.Run()
	output.finish()
	if err != nil {
		fmt.Fprintf(output.out, "--on-failure: %v\n", err)
		return "the command of --on-failure failed: " + err.Error()
	}
	return "the command of --on-failure ran"
}

// writeKubeconfig returns a value for KUBECONFIG whose current context is the check's API server. The user's kubeconfig is listed, not copied.
func writeKubeconfig(path string, a candidate.Access) (string, error) {
	if a.Kubeconfig != "" {
		return path + string(filepath.ListSeparator) + a.Kubeconfig, clientcmd.WriteToFile(clientcmdapi.Config{CurrentContext: a.Context}, path)
	}
	const name = "conformance"
	return path, clientcmd.WriteToFile(clientcmdapi.Config{
		CurrentContext: name,
		Contexts:       map[string]*clientcmdapi.Context{name: {Cluster: name, AuthInfo: name}},
		Clusters:       map[string]*clientcmdapi.Cluster{name: {Server: a.URL, CertificateAuthorityData: a.CA, InsecureSkipTLSVerify: a.Insecure}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{name: {Token: a.Token, TokenFile: a.TokenFile}},
	}, path)
}
