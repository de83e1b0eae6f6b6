package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/tier/agent/delivery"
)

// pullTimeout is how long the pull of an image may keep failing, as it does under a registry's rate limit. The kubelet tries again
// after 10 seconds, and after 20 more (imageBackOffPeriod in pkg/kubelet/kubelet.go, v1.37.1).
const pullTimeout = 45 * time.Second

var errPullTimeout = fmt.Errorf("the kubelet has tried to pull the image for %s", pullTimeout)

// awaitStart waits until the pod runs, has its addresses, and has the requested readiness.
func (p *pod) awaitStart(ctx context.Context) (*corev1.Pod, error) {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	pulling := time.AfterFunc(pullTimeout, func() { giveUp(errPullTimeout) })
	pulling.Stop() // the timer is restarted at the first failed pull
	defer pulling.Stop()
	var pullErr error
	started, err := p.wait(ctx, "run", func(o *corev1.Pod) (bool, error) {
		switch err := startError(o); {
		case err == nil:
		case !willRetryImagePull(o):
			return false, err
		case pullErr == nil:
			pullErr = err
			pulling.Reset(pullTimeout)
		}
		if o.Status.Phase != corev1.PodRunning {
			return false, nil
		}
		pulling.Stop()
		return len(o.Status.PodIPs) > 0 && isReady(o) == !p.Unready, nil
	})
	if err != nil && errors.Is(context.Cause(ctx), errPullTimeout) {
		return nil, fmt.Errorf("wait for pod %s to run: %w (%w)", p.PodName, pullErr, errPullTimeout)
	}
	return started, err
}

func willRetryImagePull(o *corev1.Pod) bool {
	return o.Status.Phase == corev1.PodPending && slices.ContainsFunc(o.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool {
		return s.State.Waiting != nil && slices.Contains([]string{"ErrImagePull", "ImagePullBackOff", "RegistryUnavailable"}, s.State.Waiting.Reason)
	})
}

// startError returns why a pod does not run, or nil if nothing has gone wrong. The error is permanent unless willRetryImagePull is true.
func startError(o *corev1.Pod) error {
	for _, s := range o.Status.ContainerStatuses {
		switch w, t := s.State.Waiting, s.State.Terminated; {
		case w != nil && (strings.HasPrefix(w.Reason, "Err") || strings.Contains(w.Reason, "Image")),
			w != nil && (w.Reason == "RegistryUnavailable" || w.Reason == "CrashLoopBackOff"),
			w != nil && w.Reason == "CreateContainerConfigError" && strings.Contains(w.Message, "runAsNonRoot"):
			return fmt.Errorf("its container does not start: %s: %s", w.Reason, w.Message)
		case t != nil && t.ExitCode == delivery.ExitNoAgent:
			return fmt.Errorf("%w: %s", errAgentNotDelivered, strings.Join(slices.Compact(strings.Split(strings.TrimSpace(t.Message), "\n")), "; "))
		case t != nil && t.ExitCode != 0:
			return fmt.Errorf("it failed: exit code %d: %s", t.ExitCode, strings.TrimSpace(t.Message))
		}
	}
	switch {
	case strings.HasPrefix(o.Status.Reason, "OutOf"): // OutOfpods, OutOfcpu or OutOfmemory
		return errNodeFull
	case o.Status.Phase == corev1.PodFailed:
		return fmt.Errorf("it failed: %s", strings.TrimSpace(o.Status.Reason+" "+o.Status.Message))
	}
	return nil
}
