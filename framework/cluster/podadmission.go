package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate"
)

// namespaceSetupTimeout bounds the wait for the controllers that prepare a new namespace.
const namespaceSetupTimeout = 30 * time.Second

// whenPrepared repeats a request while it is refused only because its namespace is new: the default ServiceAccount does
// not exist yet, or a ResourceQuota has no status. The texts are those of kube-apiserver's admission plugins.
func whenPrepared(ctx context.Context, request func() error) (err error) {
	_ = wait.PollUntilContextTimeout(ctx, 250*time.Millisecond, namespaceSetupTimeout, true, func(context.Context) (bool, error) {
		err = request()
		return !forbiddenFor(err, "error looking up service account") && !forbiddenFor(err, "status unknown for quota"), nil
	})
	return err
}

func forbiddenFor(err error, text string) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), text)
}

func (p *pod) submit(ctx context.Context, port int, config string, create func(*corev1.Pod) error) error {
	c := p.cluster
	object := c.podObject(p, port, config)
	err := whenPrepared(ctx, func() error { return create(object) })
	// OpenShift, for example, rejects a user ID outside the range of the namespace, and assigns one to a pod that names none.
	if object.Spec.SecurityContext.RunAsUser != nil && forbiddenFor(err, "runAsUser") {
		object.Spec.SecurityContext.RunAsUser = nil
		if create(object) == nil {
			c.assignsUsers.Store(true)
			return nil
		}
	}
	return err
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

// copyPullSecrets copies the pull Secrets to a namespace of the run, unless it has them. They are deleted with it.
func (c *Cluster) copyPullSecrets(ctx context.Context, namespace string) error {
	if _, copied := c.hasPullSecrets.Load(namespace); copied {
		return nil
	}
	for _, s := range c.pullSecrets {
		err := whenPrepared(ctx, func() error {
			return candidate.Insist(ctx, func(bool) error {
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
