package kindcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/service-conformance/conformance/internal/util/redact"
)

const (
	setUpLogName = "kind-setup.log"
	// setUpTimeout limits the --kind-setup command. It is long, because that command may load images.
	setUpTimeout = 15 * time.Minute
)

// runSetupCommand runs the user's --kind-setup command, which installs the implementation under test. Its output
// goes to a file in logDir, and an error quotes the last lines of that output.
func runSetupCommand(ctx context.Context, line, name, kubeconfig, logDir string) error {
	bounded, cancel := context.WithTimeout(ctx, setUpTimeout)
	defer cancel()
	if err := os.MkdirAll(logDir, 0o755); err != nil {
		return err
	}
	path := filepath.Join(logDir, setUpLogName)
	log, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	err = runShellCommand(bounded, strings.NewReplacer("{name}", name, "{kubeconfig}", kubeconfig).Replace(line), "", kubeconfig, log, nil)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil:
		return nil
	case errors.Is(bounded.Err(), context.DeadlineExceeded):
		err = fmt.Errorf("timed out after %s", setUpTimeout)
	}
	text, _ := os.ReadFile(path) // a missing log counts as empty
	if last := lastErrorLines(string(text)); last != "" {
		return fmt.Errorf("setup command %s: %w: %s", redact.Unpublished(line), err, redact.Unpublished(last))
	}
	return fmt.Errorf("setup command %s: %w", redact.Unpublished(line), err)
}
