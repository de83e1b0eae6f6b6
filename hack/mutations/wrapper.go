//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

// The lab gets a directory of binaries in which kube-proxy is this program. So it configures and describes the proxy as
// kube-proxy, which it does not for --proxy-command. The driver and the wrappers also share these files there.
const (
	realProxy   = "kube-proxy.real"
	planFile    = "plan.json"     // a plan
	reachedFile = "reached.jsonl" // one reach per line
)

// plan gives the mutation for each check of a run. Checks without one are recorded.
type plan map[string]string

// reach says that a mutation altered an object of a check, or would have.
type reach struct{ Check, Mutation string }

// wrapProxy runs the real kube-proxy behind a filter, and returns its exit code.
func wrapProxy(dir string, args []string) int {
	for _, arg := range args {
		if config, ok := strings.CutPrefix(arg, "--config="); ok {
			address, err := startFilter(dir, config)
			if err != nil {
				fmt.Fprintln(os.Stderr, "start the mutation filter:", err)
				return 1
			}
			args = append(args, "--master=http://"+address)
		}
	}
	cmd := exec.Command(filepath.Join(dir, realProxy), args...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // the kernel sends that signal when the thread ends
	if err := cmd.Run(); cmd.ProcessState == nil {
		fmt.Fprintln(os.Stderr, "start kube-proxy:", err)
		return 1
	}
	return cmd.ProcessState.ExitCode()
}

// startFilter serves a filter on the node's loopback interface, for the API server that a KubeProxyConfiguration names.
func startFilter(dir, configFile string) (address string, err error) {
	var proxy struct {
		ClientConnection struct{ Kubeconfig string }
	}
	content, err := os.ReadFile(configFile)
	if err != nil {
		return "", err
	}
	if err := yaml.Unmarshal(content, &proxy); err != nil {
		return "", fmt.Errorf("%s: %w", configFile, err)
	}
	if proxy.ClientConnection.Kubeconfig == "" {
		return "", fmt.Errorf("%s has no clientConnection.kubeconfig", configFile)
	}
	config, err := clientcmd.BuildConfigFromFlags("", proxy.ClientConnection.Kubeconfig)
	if err != nil {
		return "", err
	}
	config.QPS, config.DisableCompression = -1, true
	server, _, serverErr := rest.DefaultServerUrlFor(config)
	transport, transportErr := rest.TransportFor(config)
	api, apiErr := apiclient.New(config)
	listener, listenErr := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(serverErr, transportErr, apiErr, listenErr); err != nil {
		return "", err
	}
	filter := mutation.NewFilter(server, transport, func(ctx context.Context, name string) (mutation.Scope, error) {
		ns, err := api.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return mutation.Scope{}, nil
		}
		if err != nil {
			return mutation.Scope{}, err
		}
		return scopeOf(dir, ns.Annotations[candidate.CheckAnnotation], func(ctx context.Context) bool {
			ns, err := api.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{})
			return apierrors.IsNotFound(err) || err == nil && ns.DeletionTimestamp != nil
		})
	})
	go func() { _ = (&http.Server{Handler: filter, ReadHeaderTimeout: time.Minute}).Serve(listener) }() // until the process ends
	return listener.Addr().String(), nil
}

// cleanupTime is how long a check may take to delete its namespace after its Services, when it cleans up.
// If it takes longer, mutations that drop those deletions are tried in that check in vain.
const cleanupTime = 200 * time.Millisecond

// scopeOf returns what the current plan says about a namespace of a check.
func scopeOf(dir, check string, ended func(context.Context) bool) (mutation.Scope, error) {
	if check == "" {
		return mutation.Scope{}, nil
	}
	var p plan
	content, err := os.ReadFile(filepath.Join(dir, planFile))
	if err == nil {
		err = json.Unmarshal(content, &p)
	}
	name, control := strings.CutPrefix(p[check], controlPrefix)
	record := func(m *mutation.Mutation) {
		if err := appendLine(filepath.Join(dir, reachedFile), reach{check, m.Name}); err != nil {
			fmt.Fprintln(os.Stderr, "the mutation filter cannot record its effect:", err)
			os.Exit(1) // the run reports it; carrying on would turn caught mutations into survivors
		}
	}
	return mutation.Scope{Apply: mutation.Named(name), Control: control, Ended: ended, Reached: func(m *mutation.Mutation) {
		if m.Kind != mutation.DropDeletion {
			record(m)
			return
		}
		time.AfterFunc(cleanupTime, func() { // every check deletes its objects in the end, which tests nothing
			if !ended(context.Background()) {
				record(m)
			}
		})
	}}, err
}
