package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilwait "k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// maxFillableHostBits is the number of host bits of the largest Service CIDR that checks fill on a disposable cluster: a /20.
const maxFillableHostBits = 12

// describeOwn adds to c.description the capabilities that let a check take exclusive control of an IP range, a proxy or an API server.
func (c *Cluster) describeOwn() {
	add := func(all ...spec.Capability) {
		for _, capability := range all {
			if !c.description.Has(capability) {
				c.description.Capabilities = append(c.description.Capabilities, capability)
			}
		}
	}
	if c.options.Disposable {
		add(spec.ExhaustibleRange)
		if len(c.cidrs) > 0 && c.cidrs[0].Addr().BitLen()-c.cidrs[0].Bits() <= maxFillableHostBits {
			add(spec.SmallServiceCIDR)
		}
		if c.description.Has(spec.ServiceCIDRAPI) {
			add(spec.ManageServiceCIDRs)
		}
		c.description.ServiceCIDRPool = c.options.ServiceCIDRPool
		c.description.Shared = &environment.SharedRanges{ServiceCIDRs: spec.ServiceCIDRs(c.cidrs).String(), NodePorts: c.nodePorts.String()}
	}
	if c.options.Proxies != nil {
		add(spec.ProxyStops)
	}
	if other, ok := c.options.Proxies.(customProxies); ok && c.description.DataPlane.Name == "" {
		c.description.DataPlane = other.Proxy()
	}
	if c.options.Servers != nil {
		add(c.options.Servers.Capabilities()...)
		c.description.Components["API servers of checks"] = "copies of the cluster's own, with other ranges and ports"
	}
}

// share gives a check non-exclusive access to the cluster, so that it runs concurrently with other checks.
func (c *Cluster) share(ctx context.Context, request candidate.Request) (candidate.ControlPlane, error) {
	release, err := c.acquireSharedAccess(ctx, request.LoadBalancers)
	if err != nil {
		return nil, err
	}
	lease := &controlPlane{cluster: c, release: release, began: time.Now()}
	if request.LendNamespace {
		if err := c.lendNamespace(ctx, lease); err != nil {
			release()
			return nil, err
		}
	}
	return lease, nil
}

// dnsBackupName is the ConfigMap that stores the DNS Service while a check has deleted it, so that it can be restored after a killed run.
const dnsBackupName = "conformance-set-aside"

// dnsServiceName is the name of the DNS Service in kube-system. On a new cluster, it is the only Service besides "kubernetes".
const dnsServiceName = "kube-dns"

// dnsRestoreTimeout bounds the wait for the DNS Service's address to become free again.
const dnsRestoreTimeout = 2 * time.Minute

// serviceDeletionTimeout bounds the wait for deleted Services to disappear.
const serviceDeletionTimeout = time.Minute

// whole gives one check exclusive use of the whole cluster. Unless keepDNS is set, the DNS Service is deleted until the check ends,
// because the check needs that Service's cluster IP. Other Services stay, and checks work around their addresses.
func (c *Cluster) whole(ctx context.Context, keepDNS bool) (candidate.ControlPlane, error) {
	keepDNS = keepDNS || c.description.Admission.Restricts(environment.ManagedDNS)
	release, err := c.turn.lockExclusive(ctx)
	if err != nil {
		return nil, err
	}
	if err = c.awaitEarlierChecks(ctx); err == nil && !keepDNS {
		err = c.backUpAndDeleteDNS(ctx)
	}
	if err != nil {
		err = errors.Join(err, c.putBack(context.WithoutCancel(ctx)))
		release()
		return nil, err
	}
	lease := &controlPlane{cluster: c, began: time.Now(), withoutDNS: !keepDNS}
	lease.release = func() {
		// Restore the DNS Service. If that fails, its backup stays, and the next exclusive check or the next run tries again.
		ctx, cancel := context.WithTimeout(context.Background(), OutageLimit+dnsRestoreTimeout)
		defer cancel()
		_ = c.throughOutages(ctx, func() error {
			if lease.spoiled.Load() && c.options.Alone { // the check was disturbed, so it may not have cleaned up
				return leftoverCleaner{client: c.client}.remove(ctx)
			}
			return c.putBack(ctx)
		})
		release()
	}
	return lease, nil
}

func (c *Cluster) backUpAndDeleteDNS(ctx context.Context) error {
	services, configMaps := c.client.CoreV1().Services(metav1.NamespaceSystem), c.client.CoreV1().ConfigMaps(metav1.NamespaceSystem)
	svc, err := c.findDNS(ctx)
	if svc == nil || svc.Namespace != metav1.NamespaceSystem { // leave a DNS Service in another namespace alone: its operator would recreate it
		return err
	}
	svc.ObjectMeta = metav1.ObjectMeta{Name: svc.Name, Namespace: svc.Namespace, Labels: svc.Labels, Annotations: svc.Annotations, OwnerReferences: svc.OwnerReferences}
	svc.Status = corev1.ServiceStatus{}
	text, err := json.Marshal(svc)
	if err != nil {
		return err
	}
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: dnsBackupName, Labels: c.options.Metadata.ObjectLabels}, Data: map[string]string{dnsServiceName: string(text)}}
	if _, err := configMaps.Create(ctx, object, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("back up Service %s: %w", dnsServiceName, err)
	}
	if err := services.Delete(ctx, svc.Name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("temporarily delete Service %s: %w", dnsServiceName, err)
	}
	return utilwait.PollUntilContextTimeout(ctx, 100*time.Millisecond, serviceDeletionTimeout, true, func(ctx context.Context) (bool, error) {
		held, err := services.Get(ctx, svc.Name, metav1.GetOptions{}) // a finalizer may delay the deletion
		return err != nil || held.DeletionTimestamp == nil, ignoreNotFound(err)
	})
}

// putBack recreates the DNS Service with its former address, if there is a backup.
func (c *Cluster) putBack(ctx context.Context) error { return restoreDNS(ctx, c.client, 0) }

// restoreDNS recreates the DNS Service from its backup ConfigMap, if there is one. The parameter minAge is the backup's minimum age.
func restoreDNS(ctx context.Context, client apiclient.Interface, minAge time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, dnsRestoreTimeout)
	defer cancel()
	services, configMaps := client.CoreV1().Services(metav1.NamespaceSystem), client.CoreV1().ConfigMaps(metav1.NamespaceSystem)
	object, err := configMaps.Get(ctx, dnsBackupName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) || err == nil && !isOldEnough(object, minAge) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("look for a Service backup: %w", err)
	}
	var svc corev1.Service
	if err := json.Unmarshal([]byte(object.Data[dnsServiceName]), &svc); err != nil {
		return fmt.Errorf("ConfigMap %s/%s: %w", metav1.NamespaceSystem, dnsBackupName, err)
	}
	for {
		// Get first: if an add-on manager has recreated the Service, a create fails because the IP is taken, not with AlreadyExists.
		existing, err := services.Get(ctx, svc.Name, metav1.GetOptions{})
		if err != nil || existing.DeletionTimestamp != nil {
			_, err = services.Create(ctx, &svc, metav1.CreateOptions{})
		}
		if err == nil {
			break
		}
		if wait.Sleep(ctx, 200*time.Millisecond) != nil { // a check's Service may still hold the DNS Service's cluster IP
			return fmt.Errorf("restore Service %s from its backup in ConfigMap %s/%s: %w", dnsServiceName, metav1.NamespaceSystem, dnsBackupName, err)
		}
	}
	if err := configMaps.Delete(ctx, dnsBackupName, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete the ConfigMap %s/%s: %w", metav1.NamespaceSystem, dnsBackupName, err)
	}
	return nil
}

// awaitEarlierChecks waits until no Service of an earlier check has an address.
func (c *Cluster) awaitEarlierChecks(ctx context.Context) error {
	c.awaitLoadBalancerDeletion(ctx)
	ctx, cancel := context.WithTimeout(ctx, serviceDeletionTimeout)
	defer cancel()
	for {
		list, err := c.client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
		if err != nil {
			return fmt.Errorf("list the Services: %w", err)
		}
		i := slices.IndexFunc(list.Items, func(svc corev1.Service) bool {
			return strings.HasPrefix(svc.Namespace, "conformance-") && svc.Spec.ClusterIP != "" && svc.Spec.ClusterIP != corev1.ClusterIPNone
		})
		if i < 0 {
			return nil
		}
		if wait.Sleep(ctx, 100*time.Millisecond) != nil {
			return fmt.Errorf("the Service %s/%s of an earlier check still exists: %w", list.Items[i].Namespace, list.Items[i].Name, context.Cause(ctx))
		}
	}
}
