package dataplane

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/util/processgroup"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// readyAttemptTimeout limits one run of the proxy-ready command, and tearDownTimeout one run of a teardown command.
const (
	readyAttemptTimeout = 10 * time.Second
	readyPollInterval   = 100 * time.Millisecond
	tearDownTimeout     = time.Minute
)

// runCustomCommand runs a custom command in the node's network namespace, and appends its output to the proxy's log.
func (n *Node) runCustomCommand(ctx context.Context, command string) error {
	log, err := os.OpenFile(n.File(".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, process.Shell, process.ShellLine(expandProxyCommand(command, n.Name, n.cluster.Kubeconfig, n.network.Cgroup(), network.PodRanges))...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = slices.Concat(process.ServerEnvironment(), n.cluster.parts.Dir.Mark(), n.environment())
	cmd.Cancel, cmd.WaitDelay = func() error { return processgroup.Kill(cmd.Process) }, time.Second
	if err := process.SpawnIn(n.network.Namespace)(cmd); err != nil {
		return err
	}
	return cmd.Wait()
}

// commandOutput returns the end of what custom commands have printed, for an error.
func (n *Node) commandOutput() string { return redact.Unpublished(process.LogTail(n.File(".log"), 3)) }

func (n *Node) runSetupCommand(ctx context.Context) error {
	if n.cluster.parts.Proxy.Setup == "" {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, controlplane.StartTimeout, fmt.Errorf("did not finish within %s", controlplane.StartTimeout))
	defer cancel()
	if err := n.runCustomCommand(ctx, n.cluster.parts.Proxy.Setup); err != nil {
		return fmt.Errorf("node-setup command on %s: %w; its log ends with: %s", n.Name, errors.Join(err, context.Cause(ctx)), n.commandOutput())
	}
	n.setupDone = true
	return nil
}

// runTeardownCommand undoes runSetupCommand, even after an interrupt. A failure is only logged, because the node is being removed anyway.
func (n *Node) runTeardownCommand() {
	if !n.setupDone || n.cluster.parts.Proxy.Teardown == "" {
		return
	}
	n.setupDone = false
	ctx, cancel := context.WithTimeout(context.Background(), tearDownTimeout)
	defer cancel()
	if err := n.runCustomCommand(ctx, n.cluster.parts.Proxy.Teardown); err != nil {
		fmt.Fprintf(os.Stderr, "node-teardown command on %s: %v; its log ends with: %s\n", n.Name, err, n.commandOutput())
	}
}

// waitForReadyCommand waits until the proxy-ready command succeeds. Without such a command it returns at once, and checks rely on their retries.
func (n *Node) waitForReadyCommand(ctx context.Context) error {
	if n.cluster.parts.Proxy.Ready == "" {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, controlplane.StartTimeout, fmt.Errorf("the proxy-ready command did not succeed within %s", controlplane.StartTimeout))
	defer cancel()
	for {
		attempt, done := context.WithTimeout(ctx, readyAttemptTimeout)
		err := n.runCustomCommand(attempt, n.cluster.parts.Proxy.Ready)
		done()
		if err == nil {
			return nil
		}
		select {
		case <-n.proxy.Done:
			return fmt.Errorf("%s: %w", n.Name, n.proxy.DiedError())
		case <-ctx.Done():
			return fmt.Errorf("wait for the proxy on %s: %w (last error: %w); its log ends with: %s", n.Name, context.Cause(ctx), err, n.proxy.LogTail(3))
		case <-time.After(readyPollInterval):
		}
	}
}

// setUpPod runs the pod-setup command, and reports whether it ran. It is skipped on a node whose proxy is not running.
func (n *Node) setUpPod(p *pod) (bool, error) {
	command := n.cluster.parts.Proxy.PodSetup
	if command == "" || !n.proxyState().Running {
		return false, nil
	}
	ctx, cancel := context.WithTimeoutCause(context.Background(), controlplane.StartTimeout, fmt.Errorf("did not finish within %s", controlplane.StartTimeout))
	defer cancel()
	if err := n.runCustomCommand(ctx, p.expandPlaceholders(command)); err != nil {
		return false, fmt.Errorf("pod-setup command on %s: %w; its log ends with: %s", n.Name, errors.Join(err, context.Cause(ctx)), n.commandOutput())
	}
	return true, nil
}

// tearDownPod undoes setUpPod. A failure is only logged, because the pod is being removed anyway.
func (n *Node) tearDownPod(p *pod) {
	command := n.cluster.parts.Proxy.PodTeardown
	if command == "" || !n.proxyState().Running {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), tearDownTimeout)
	defer cancel()
	if err := n.runCustomCommand(ctx, p.expandPlaceholders(command)); err != nil {
		fmt.Fprintf(os.Stderr, "pod-teardown command on %s: %v; its log ends with: %s\n", n.Name, err, n.commandOutput())
	}
}

func (p *pod) expandPlaceholders(command string) string {
	return process.Fill(command, "{pod-interface}", p.network.Interface(), "{pod-namespace}", p.Namespace, "{pod-name}", p.Name)
}
