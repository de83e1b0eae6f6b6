package apiservers

import (
	"context"
	"errors"
	"net/http"
)

const (
	// DefaultServicesPath is the API path of the Services in the "default" namespace.
	DefaultServicesPath = "/api/v1/namespaces/default/services"
	// KubernetesServicePath is the API path of the "kubernetes" Service. Its existence shows that a new server can allocate cluster IPs.
	KubernetesServicePath = DefaultServicesPath + "/kubernetes"
)

// Writable returns nil once the server is ready, ignoring the default roles and priority classes, which no check needs.
func (c *Client) Writable(ctx context.Context) error {
	return c.Get(ctx, "/readyz?exclude=poststarthook/rbac/bootstrap-roles&exclude=poststarthook/scheduling/bootstrap-system-priority-classes", nil)
}

// Usable returns nil once the server is ready, the "kubernetes" Service exists, and a cluster IP can be allocated. If
// serviceCIDRAPI is set, the default ServiceCIDR must also be ready.
func (c *Client) Usable(ctx context.Context, serviceCIDRAPI bool) error {
	if err := c.Get(ctx, "/readyz", nil); err != nil {
		return err
	}
	if err := c.Get(ctx, KubernetesServicePath, nil); err != nil {
		return err
	}
	if serviceCIDRAPI {
		if err := c.checkDefaultServiceCIDRReady(ctx); err != nil {
			return err
		}
	}
	return c.Allocates(ctx)
}

// Allocates returns nil if the server can give a new Service a cluster IP of each IP family. Allocation starts to work some time after the
// server reports ready (MetaAllocator.run in kube-apiserver). After a restart, callers need only wait for this, because the objects
// that Usable also waits for are already in etcd.
func (c *Client) Allocates(ctx context.Context) error {
	return c.Call(ctx, http.MethodPost, DefaultServicesPath+"?dryRun=All", "application/json", []byte(dryRunServiceJSON), nil)
}

// dryRunServiceJSON is the Service that Allocates creates in a dry run. The server accepts it even if the Service CIDR is full.
const dryRunServiceJSON = `{"apiVersion":"v1","kind":"Service","metadata":{"name":"trial"},"spec":{"ipFamilyPolicy":"PreferDualStack","ports":[{"port":80}]}}`

func (c *Client) checkDefaultServiceCIDRReady(ctx context.Context) error {
	var cidr object
	if err := c.Get(ctx, serviceCIDRPath+"/kubernetes", &cidr); err != nil {
		return err
	}
	for _, c := range cidr.Status.Conditions {
		if c.Type == "Ready" && c.Status == "True" {
			return nil
		}
	}
	return errors.New(`the ServiceCIDR "kubernetes" is not ready`)
}

// DefaultRangeHeld returns nil once a controller has put its finalizer on the default ServiceCIDR.
func (c *Client) DefaultRangeHeld(ctx context.Context) error {
	var cidr object
	if err := c.Get(ctx, serviceCIDRPath+"/kubernetes", &cidr); err != nil {
		return err
	}
	if len(cidr.Metadata.Finalizers) == 0 {
		return errors.New(`the ServiceCIDR "kubernetes" has no finalizer`)
	}
	return nil
}
