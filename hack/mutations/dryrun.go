//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// A dry run has the real kube-proxy write its iptables rules for many states at once, each in a namespace of its own. Scripts take
// the place of iptables and save their input, so the states can use the same addresses. It needs no lab.
const (
	// dryRunName is the name under which this program does a dry run, in a new network namespace.
	dryRunName = "mutations-dry-run"
	// maxStates is the most states in one dry run.
	maxStates = 2000
	// firstHealthPort is the health check node port of the first state.
	firstHealthPort = 12000
	dryRunTimeout   = 5 * time.Minute
)

// dryRunner returns a ruleWriter that does dry runs with a kube-proxy binary.
func dryRunner(kubeProxy string) ruleWriter {
	return func(ctx context.Context, states []mutation.State) (rules []string, err error) {
		dir, err := scratch.New("mutations")
		if err != nil {
			return nil, err
		}
		defer dir.Remove()
		input, err := json.Marshal(states)
		if err != nil {
			return nil, err
		}
		cmd := exec.CommandContext(ctx, "/proc/self/exe", kubeProxy, dir.Path)
		var stderr bytes.Buffer
		cmd.Args[0], cmd.Stdin, cmd.Stderr = dryRunName, bytes.NewReader(input), &stderr
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		if os.Geteuid() != 0 {
			cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
			cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
			cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
		}
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("run kube-proxy in a network namespace (conformance doctor --tier lab checks this machine): %w\n%s", err, bytes.TrimSpace(stderr.Bytes()))
		}
		err = json.Unmarshal(out, &rules)
		return rules, err
	}
}

// dryRunMain reads states from standard input, writes their rules to standard output, and returns an exit code.
func dryRunMain(kubeProxy, dir string) int {
	runtime.LockOSThread() // the kernel kills kube-proxy when the thread that started it ends
	ctx, cancel := context.WithTimeout(context.Background(), dryRunTimeout)
	defer cancel()
	var states []mutation.State
	var rules []string
	err := errors.Join(json.NewDecoder(os.Stdin).Decode(&states), netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}))
	if err == nil {
		for range 3 {
			if rules, err = dryRun(ctx, kubeProxy, dir, states); !errors.Is(err, errNoZone) {
				break
			}
		}
	}
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(rules)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// errNoZone means that the rules are wrong for the control, so that zone hints would seem to have no effect.
var errNoZone = errors.New("kube-proxy did not follow the zone hints of the control Service in both IP families")

// iptablesScripts replace the iptables programs, by suffix. Only the first input is saved, because later syncs are partial.
var iptablesScripts = map[string]string{
	"":         `echo iptables v1.8.9`,
	"-save":    `true`,
	"-restore": `[ -e "$0.input" ] && exec /bin/cat >/dev/null; exec /bin/cat >"$0.input"`,
}

// families holds the iptables program and the loopback address of each IP family.
var families = []struct{ program, loopback string }{{"iptables", "127.0.0.1"}, {"ip6tables", "::1"}}

func dryRun(ctx context.Context, kubeProxy, parent string, states []mutation.State) ([]string, error) {
	dir, dirErr := os.MkdirTemp(parent, "")
	api, apiErr := newStaticAPI(states)
	if err := errors.Join(dirErr, apiErr); err != nil {
		return nil, err
	}
	for _, family := range families {
		for suffix, script := range iptablesScripts {
			if err := os.WriteFile(filepath.Join(dir, family.program+suffix), []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
				return nil, err
			}
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	server := &http.Server{Handler: api, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }() // until it is closed
	defer server.Close()
	stop, err := startUntilSynced(ctx, kubeProxy, dir, listener.Addr().String())
	if err != nil {
		return nil, err
	}
	defer stop()

	rules := make([]string, len(states))
	for _, family := range families {
		input, err := os.ReadFile(filepath.Join(dir, family.program+"-restore.input"))
		if err != nil {
			return nil, errors.Join(errNoZone, err)
		}
		written := rulesByNamespace(string(input))
		if strings.Count(strings.Join(written[controlNamespace], ""), "-j DNAT") != 1 {
			return nil, errNoZone
		}
		for i := range states {
			port := strconv.Itoa(firstHealthPort + i)
			text := strings.Join(written[stateNamespace(i)], "")
			if strings.Contains(text, "--dport "+port+" ") {
				// The number of local endpoints is in no rule.
				answer, err := get(ctx, net.JoinHostPort(family.loopback, port))
				if err != nil {
					return nil, fmt.Errorf("query a health check node port: %w", err)
				}
				text = strings.ReplaceAll(text, "--dport "+port+" ", "--dport HEALTH ") + "health check: " + localEndpoints.FindString(answer) + "\n"
			}
			rules[i] += text
		}
	}
	return rules, nil
}

var (
	localEndpoints = regexp.MustCompile(`"localEndpoints": *\d+`)
	// finishedSyncs matches the number of syncs that have ended, in each IP family or, in older releases, in both.
	finishedSyncs = regexp.MustCompile(`(?m)^kubeproxy_sync_proxy_rules_duration_seconds_count(\{.*\})? (\d+)$`)
)

// startUntilSynced starts kube-proxy with the programs in dir, and waits until it has synced both IP families.
func startUntilSynced(ctx context.Context, kubeProxy, dir, api string) (stop func(), err error) {
	running, ended := context.WithCancelCause(ctx)
	cmd := exec.CommandContext(running, kubeProxy, "--master=http://"+api, "--hostname-override="+mutation.SampleNode, "--proxy-mode=iptables",
		"--cluster-cidr=10.10.0.0/16,fd00:10::/64", "--nodeport-addresses=127.0.0.1/32,::1/128", "--oom-score-adj=0",
		"--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0")
	var log bytes.Buffer
	cmd.Env, cmd.Stderr, cmd.SysProcAttr = []string{"PATH=" + dir}, &log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		ended(err)
		return nil, err
	}
	gone := make(chan struct{})
	go func() {
		ended(errors.Join(errors.New("kube-proxy exited"), cmd.Wait()))
		close(gone)
	}()
	stop = func() {
		ended(nil)
		<-gone
	}
	err = wait.PollUntilContextCancel(running, 100*time.Millisecond, false, func(ctx context.Context) (bool, error) {
		metrics, _ := get(ctx, fmt.Sprint("127.0.0.1:", candidate.ProxyMetricsPort, "/metrics")) // it may not listen yet
		synced := 0
		for _, match := range finishedSyncs.FindAllStringSubmatch(metrics, -1) {
			count, _ := strconv.Atoi(match[2]) // it is all digits
			if match[1] != "" {
				count = min(count, 1)
			}
			synced += count
		}
		return synced >= len(families), nil
	})
	if err != nil {
		stop()
		return nil, fmt.Errorf("wait for the first sync in both IP families: %w; the log of kube-proxy ends with:\n%s", context.Cause(running), log.Bytes()[max(0, log.Len()-2000):])
	}
	return stop, nil
}

// get returns the body of the response, whatever its status.
func get(ctx context.Context, address string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address, nil)
	if err != nil {
		return "", err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}
