package kindcluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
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

	"github.com/service-conformance/conformance/internal/util/processgroup"
	"github.com/service-conformance/conformance/internal/util/redact"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// Command is a Provider that creates and deletes a cluster with the user's shell commands, in which {name} and {service-cidr} are replaced.
// The commands get a separate KUBECONFIG file, so that no tool changes the user's kubeconfig.
type Command struct {
	// Name is the cluster's unique name. ServiceCIDR is one CIDR, or two joined by a comma.
	Name, ServiceCIDR string
	// Create creates the cluster, prints a kubeconfig to standard output, and exits when the cluster is ready. It logs to standard error.
	Create string
	// Teardown deletes the cluster, and must also succeed for a partial or missing cluster. If Teardown is empty, the cluster is kept.
	Teardown string
	// Folder is the directory for the cluster's kubeconfig, log and teardown record. See NewFolder.
	Folder string

	createStarted bool
	dir           string // working directory of the commands; empty means the current one
}

var _ Provider = (*Command)(nil)

const (
	// teardownRecordSuffix is the file name suffix of a teardownRecord, which tells the next run about a cluster that a killed run left behind.
	teardownRecordSuffix = ".command.json"
	commandLogName       = "cluster-command.log"
	// teardownTimeout is long because cloud providers delete clusters slowly.
	teardownTimeout = 15 * time.Minute
	// killGracePeriod is how long an interrupted command may take to exit before it is killed.
	killGracePeriod    = 2 * time.Second
	maxKubeconfigBytes = 1 << 20
)

// CreateByCommand creates a cluster with a command, waits until its nodes are ready, and calls validate with the path of its kubeconfig.
// After a failure or cancellation it runs the teardown command. After a failure, the commands' log is in logDir.
func CreateByCommand(ctx context.Context, c Command, logDir string, validate func(ctx context.Context, kubeconfig string) error) (*Cluster, error) {
	return create(ctx, &c, c.Name, "", logDir, nil, func(ctx context.Context, kubeconfig string) error {
		if err := waitForRegisteredNodes(ctx, kubeconfig); err != nil {
			return err
		}
		return validate(ctx, kubeconfig)
	})
}

// CreateWithConfig implements Provider. It ignores the file.
func (c *Command) CreateWithConfig(ctx context.Context, _ string) (string, error) {
	if err := ctx.Err(); err != nil {
		return "", err
	}
	if err := c.writeTeardownRecord(); err != nil {
		return "", err
	}
	c.createStarted = true
	printed := c.filePath(".stdout")
	out, err := os.OpenFile(printed, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return "", err
	}
	defer os.Remove(printed)
	defer out.Close()
	if err := c.run(ctx, c.Create, out); err != nil {
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		return "", fmt.Errorf("cluster command: %w%s", err, c.logTail())
	}
	// out is a file instead of a pipe, because a background process of the command could hold a pipe open. Rewind it to read the output.
	if _, err := out.Seek(0, io.SeekStart); err != nil {
		return "", err
	}
	text, err := io.ReadAll(io.LimitReader(out, maxKubeconfigBytes+1))
	if err != nil {
		return "", err
	}
	if err := checkKubeconfig(text); err != nil {
		return "", fmt.Errorf("cluster command: it must print a kubeconfig and nothing else to standard output: %w%s", err, c.logTail())
	}
	kubeconfig := kubeconfigPath(c.Folder, c.Name)
	return kubeconfig, os.WriteFile(kubeconfig, text, 0o600)
}

// checkKubeconfig returns an error unless text is a kubeconfig that works from any directory.
func checkKubeconfig(text []byte) error {
	switch {
	case len(text) > maxKubeconfigBytes:
		return errors.New("it printed more than 1 MiB")
	case strings.TrimSpace(string(text)) == "":
		return errors.New("it printed nothing")
	}
	config, err := clientcmd.Load(text)
	if err != nil || len(config.Clusters) == 0 {
		return errors.New("it printed something else") // do not quote the output, which may be a credential
	}
	if file := firstRelativePath(config); file != "" {
		return fmt.Errorf("it refers to %s by a relative path: embed the file in the kubeconfig (kubectl config view --raw --flatten)", file)
	}
	_, err = clientcmd.NewDefaultClientConfig(*config, nil).ClientConfig()
	return err
}

func firstRelativePath(config *clientcmdapi.Config) string {
	var files []string
	for _, c := range config.Clusters {
		files = append(files, c.CertificateAuthority)
	}
	for _, u := range config.AuthInfos {
		files = append(files, u.ClientCertificate, u.ClientKey, u.TokenFile)
	}
	for _, f := range files {
		if f != "" && !filepath.IsAbs(f) {
			return f
		}
	}
	return ""
}

// LoadImageArchive implements Provider. It always fails, because the user supplies no command that loads images.
func (c *Command) LoadImageArchive(context.Context, string, ...string) error {
	return fmt.Errorf("cannot load an image archive into cluster %s: specify an image that its nodes can pull", c.Name)
}

// ExportLogs implements Provider. It copies the commands' log.
func (c *Command) ExportLogs(_ context.Context, folder string) error {
	text, err := os.ReadFile(c.filePath(".log"))
	if err == nil {
		err = os.MkdirAll(folder, 0o755)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, commandLogName), text, 0o644)
	}
	return err
}

// Destroy implements Provider. If it fails, the next run of this program tries again.
func (c *Command) Destroy(ctx context.Context) error {
	if !c.createStarted || c.Teardown == "" {
		return nil
	}
	if err := c.run(ctx, c.Teardown, nil); err != nil {
		return fmt.Errorf("teardown command %s: %w%s", redact.Unpublished(redact.Credentials(c.ByHand())), cmp.Or(ctx.Err(), err), c.logTail())
	}
	return os.Remove(c.filePath(teardownRecordSuffix))
}

// ByHand returns the teardown command with its placeholders replaced, or "" if there is none.
func (c *Command) ByHand() string { return c.expandPlaceholders(c.Teardown) }

func (c *Command) expandPlaceholders(line string) string {
	return strings.NewReplacer("{name}", c.Name, "{service-cidr}", c.ServiceCIDR).Replace(line)
}

func (c *Command) filePath(suffix string) string { return filepath.Join(c.Folder, c.Name+suffix) }

// run runs a user's command in its own process group, which gets no Ctrl-C and survives if this process is killed. Standard error goes to
// the log, and so does standard output if out is nil.
func (c *Command) run(ctx context.Context, line string, out *os.File) error {
	log, err := os.OpenFile(c.filePath(".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	return runShellCommand(ctx, c.expandPlaceholders(line), c.dir, c.filePath(".own.kubeconfig"), log, out)
}

// runShellCommand runs a shell command, in dir if that exists. The output goes to the log file, but standard output goes to out if out is not nil.
// Credentials are then removed from the log.
func runShellCommand(ctx context.Context, line, dir, kubeconfig string, log, out *os.File) error {
	redact.SecretsIn(line)
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", line)
	cmd.Stdout, cmd.Stderr = log, log
	if out != nil {
		cmd.Stdout = out
	}
	cmd.Env = slices.DeleteFunc(os.Environ(), func(s string) bool { return strings.HasPrefix(s, "CONFORMANCE_SIGN_") }) // keep the signing key's password private
	cmd.Env = append(cmd.Env, "KUBECONFIG="+kubeconfig)
	if info, err := os.Stat(dir); err == nil && info.IsDir() {
		cmd.Dir = dir
	}
	processgroup.Own(cmd)
	cmd.Cancel, cmd.WaitDelay = func() error { return processgroup.End(cmd.Process) }, killGracePeriod
	err := cmd.Run()
	if ctx.Err() != nil && cmd.Process != nil {
		_ = processgroup.Kill(cmd.Process) // kill any processes that ignored the first signal
	}
	return errors.Join(err, redact.LogFiles(log.Name()))
}

// logTail returns the end of the commands' log, as a suffix for an error.
func (c *Command) logTail() string {
	text, _ := os.ReadFile(c.filePath(".log")) // a missing log counts as empty
	if last := lastErrorLines(string(text)); last != "" {
		return ": " + redact.Unpublished(last)
	}
	return ""
}

// teardownRecord lets the next process delete the cluster if this process is killed.
type teardownRecord struct {
	Name        string `json:"name"`
	ServiceCIDR string `json:"serviceCIDR"`
	Teardown    string `json:"teardown"`
	Folder      string `json:"folder"` // working directory of the commands
}

// writeTeardownRecord saves a teardownRecord in c.Folder. It must be called before the cluster is created.
func (c *Command) writeTeardownRecord() error {
	if c.Teardown == "" {
		return nil
	}
	here, err := os.Getwd()
	if err != nil {
		return err
	}
	text, err := json.Marshal(teardownRecord{c.Name, c.ServiceCIDR, c.Teardown, here})
	if err != nil {
		return err
	}
	return wholefile.Write(c.filePath(teardownRecordSuffix), text, 0o600)
}
