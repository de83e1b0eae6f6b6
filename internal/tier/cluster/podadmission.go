package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// namespaceSetupTimeout bounds the wait for the controllers that prepare a new namespace.
const namespaceSetupTimeout = 30 * time.Second

// retryUntilNamespaceReady repeats a request while it is refused only because its namespace is new: the default ServiceAccount does
// not exist yet, or a ResourceQuota has no status. It recognizes the messages of kube-apiserver's admission plugins.
func retryUntilNamespaceReady(ctx context.Context, request func() error) (err error) {
	_ = wait.PollUntilContextTimeout(ctx, 250*time.Millisecond, namespaceSetupTimeout, true, func(context.Context) (bool, error) {
		err = request()
		return !isNamespaceNotReady(err), nil
	})
	return err
}

func isNamespaceNotReady(err error) bool {
	return isForbiddenWithText(err, "error looking up service account") || isForbiddenWithText(err, "status unknown for quota")
}

// isObjectRejectedByPolicy reports whether a policy rejected the object itself, rather than because the namespace is new or at its quota.
func isObjectRejectedByPolicy(err error) bool {
	return RefusedByPolicy(err) && !isNamespaceNotReady(err) && !isForbiddenWithText(err, "exceeded quota")
}

func isForbiddenWithText(err error, text string) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), text)
}

// adaptations records how test pods and namespaces had to change to pass the cluster's admission policies. The changes affect no check's result.
type adaptations struct {
	noPodSecurityLabel, noUserID, addsAllProbes atomic.Bool
}

// Adaptations says how the run has changed its objects so that the cluster admits them.
func (c *Cluster) Adaptations() (all []string) {
	if c.adapted.noPodSecurityLabel.Load() {
		all = append(all, "namespaces have no label "+testobjects.PodSecurityLabel)
	}
	if c.adapted.noUserID.Load() {
		all = append(all, "pods name no user ID")
	}
	if c.adapted.addsAllProbes.Load() {
		all = append(all, "pods have liveness and readiness probes")
	}
	return all
}

// createAdaptedPod creates a Pod. If a policy rejects it, it retries with changes that affect no check, and remembers the successful changes
// for later pods. The error is the last rejection.
func (c *Cluster) createAdaptedPod(ctx context.Context, object *corev1.Pod, port int) (stored *corev1.Pod, err error) {
	var tried []*atomic.Bool
	for {
		err = retryUntilNamespaceReady(ctx, func() (err error) {
			stored, err = insist.Create(ctx, c.client.CoreV1().Pods(object.Namespace), object)
			return err
		})
		switch spec := &object.Spec; {
		case err == nil:
			for _, adaptation := range tried {
				adaptation.Store(true)
			}
			return stored, nil
		// OpenShift, for example, rejects a user ID outside the range of the namespace, but assigns a valid ID to a pod that sets none.
		case spec.SecurityContext.RunAsUser != nil && isForbiddenWithText(err, "runAsUser"):
			spec.SecurityContext.RunAsUser, tried = nil, append(tried, &c.adapted.noUserID)
		case spec.Containers[0].LivenessProbe == nil && isObjectRejectedByPolicy(err):
			addRequiredProbes(&spec.Containers[0], port)
			tried = append(tried, &c.adapted.addsAllProbes)
		default:
			return nil, err
		}
	}
}

// syncFromStoredPod updates p from the Pod that the API server stored, so that checks account for changes by admission. It returns an error if
// admission has changed something that the check asked for.
func (p *pod) syncFromStoredPod(stored *corev1.Pod) error {
	spec := &stored.Spec
	variables := map[string]corev1.EnvVar{} // the last entry for a name wins
	for _, container := range spec.Containers {
		for _, v := range container.Env {
			if container.Name == agentContainer && v.Name != agent.ConfigVariable {
				variables[v.Name] = v
			}
		}
	}
	kept := map[string]bool{
		"spec.nodeName": spec.NodeName == p.Node, "spec.hostNetwork": spec.HostNetwork == p.HostNetwork,
		"spec.hostname": p.Hostname == "" || spec.Hostname == p.Hostname, "spec.subdomain": p.Subdomain == "" || spec.Subdomain == p.Subdomain,
	}
	for key, value := range p.Labels {
		actual, found := stored.Labels[key]
		kept["the label "+key] = found && actual == value
	}
	for name, value := range p.Variables {
		kept["the variable "+name] = variables[name] == corev1.EnvVar{Name: name, Value: value}
		delete(variables, name)
	}
	maps.DeleteFunc(kept, func(_ string, same bool) bool { return same })
	if len(kept) > 0 {
		return fmt.Errorf("admission changed %s of pod %s; %s", strings.Join(slices.Sorted(maps.Keys(kept)), " and "), p.PodName, policyExemptionAdvice)
	}
	p.WithoutServiceLinks = !ptr.Deref(spec.EnableServiceLinks, !p.WithoutServiceLinks)
	p.Injected = slices.SortedFunc(maps.Values(variables), func(a, b corev1.EnvVar) int { return strings.Compare(a.Name, b.Name) })
	return nil
}

// readPullSecrets reads the Secrets of PodOptions.PullSecrets. No other type of Secret is ever copied.
func (c *Cluster) readPullSecrets(ctx context.Context) error {
	for i, name := range c.options.Pods.PullSecrets {
		var s corev1.Secret
		if err := c.client.CoreV1().RESTClient().Get().Namespace(name.Namespace).Resource("secrets").Name(name.Name).Do(ctx).Into(&s); err != nil {
			return fmt.Errorf("--image-pull-secret %s: %w", name, err)
		}
		if s.Type != corev1.SecretTypeDockerConfigJson && s.Type != corev1.SecretTypeDockercfg {
			return fmt.Errorf("--image-pull-secret %s has the type %s; create one with `kubectl create secret docker-registry`", name, s.Type)
		}
		c.pullSecrets = append(c.pullSecrets, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("conformance-pull-%d", i+1), Labels: c.objectLabels()}, Type: s.Type, Data: s.Data,
		})
	}
	return nil
}

// copyPullSecrets copies the pull Secrets to a namespace of the run, once. The copies are deleted with the namespace.
func (c *Cluster) copyPullSecrets(ctx context.Context, namespace string) error {
	if _, copied := c.hasPullSecrets.Load(namespace); copied {
		return nil
	}
	for _, s := range c.pullSecrets {
		err := retryUntilNamespaceReady(ctx, func() error {
			return insist.Do(ctx, func(bool) error {
				return c.client.CoreV1().RESTClient().Post().Namespace(namespace).Resource("secrets").Body(s.DeepCopy()).Do(ctx).Error()
			})
		})
		if err != nil && !apierrors.IsAlreadyExists(err) {
			return fmt.Errorf("copy --image-pull-secret to namespace %s: %w", namespace, err)
		}
	}
	c.hasPullSecrets.Store(namespace, true)
	return nil
}
