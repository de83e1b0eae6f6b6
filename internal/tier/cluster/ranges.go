package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// ErrNoServiceCIDR means that the cluster's Service CIDRs cannot be discovered.
var ErrNoServiceCIDR = errors.New("cannot discover the Service CIDR of the cluster; specify it with --service-cidr")

// ErrWrongServiceCIDR says that Options.ServiceCIDRs are not those of the cluster.
var ErrWrongServiceCIDR = errors.New("wrong Service CIDR")

// discoverRanges finds the Service CIDRs, and verifies any that the user has specified.
func (c *Cluster) discoverRanges(ctx context.Context, client apiclient.Interface) error {
	reported, further, err := serviceCIDRs(ctx, client)
	switch {
	case err == nil && len(reported) > 0:
		c.description.Capabilities = append(c.description.Capabilities, spec.ServiceCIDRAPI)
		if len(c.cidrs) > 0 && !slices.Equal(c.cidrs, reported) {
			return fmt.Errorf("%w: the cluster has %v, not %v", ErrWrongServiceCIDR, reported, c.cidrs)
		}
		c.cidrs, c.description.FurtherServiceCIDRs = reported, further
	case err != nil && !apierrors.IsNotFound(err):
		return fmt.Errorf("read the Service CIDRs: %w", err)
	default: // no ServiceCIDR API, as before Kubernetes 1.33
		if reported, err = rangesFromRejections(ctx, client); err != nil {
			return fmt.Errorf("discover the Service CIDRs: %w", err)
		}
		switch {
		case len(c.cidrs) == 0:
			c.cidrs = reported
		case len(reported) > 0 && !slices.Equal(c.cidrs, reported):
			return fmt.Errorf("%w: the cluster has %v, not %v", ErrWrongServiceCIDR, reported, c.cidrs)
		}
	}
	if len(c.cidrs) == 0 {
		return ErrNoServiceCIDR
	}
	return nil
}

// serviceCIDRs returns the ranges of the default ServiceCIDR object, the primary family first, and the ranges of other ready ServiceCIDRs.
func serviceCIDRs(ctx context.Context, client apiclient.Interface) (cidrs []netip.Prefix, further []string, err error) {
	list, err := client.NetworkingV1().ServiceCIDRs().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, nil, err
	}
	for _, object := range list.Items {
		if object.Name != "kubernetes" {
			if object.Labels[testobjects.RunLabel] == "" && meta.IsStatusConditionTrue(object.Status.Conditions, networkingv1.ServiceCIDRConditionReady) {
				further = append(further, object.Spec.CIDRs...)
			}
			continue
		}
		for _, c := range object.Spec.CIDRs {
			p, err := netip.ParsePrefix(c)
			if err != nil {
				return nil, nil, err
			}
			cidrs = append(cidrs, p)
		}
	}
	return cidrs, further, sortPrimaryFamilyFirst(ctx, client, cidrs)
}

// sortPrimaryFamilyFirst puts the CIDR of the primary family first. Only the cluster IP of the "kubernetes" Service reveals that family.
func sortPrimaryFamilyFirst(ctx context.Context, client apiclient.Interface, cidrs []netip.Prefix) error {
	if len(cidrs) != 2 {
		return nil
	}
	svc, err := client.CoreV1().Services(corev1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
	if err != nil {
		if isAPIRejection(err) {
			return nil
		}
		return fmt.Errorf("read the Service kubernetes: %w", err)
	}
	if ip, err := netip.ParseAddr(svc.Spec.ClusterIP); err == nil && ip.Is4() != cidrs[0].Addr().Is4() {
		slices.Reverse(cidrs)
	}
	return nil
}

// isAPIRejection reports whether an error is a rejection by the API server, as opposed to a timeout, throttling or a lost connection.
func isAPIRejection(err error) bool {
	var refusal apierrors.APIStatus
	return errors.As(err, &refusal) && !apierrors.IsTooManyRequests(err) && refusal.Status().Code <= http.StatusInternalServerError
}

// outOfRangeAddresses are in no Service range: they are for documentation (RFC 5737, RFC 3849).
var outOfRangeAddresses = []string{"192.0.2.1", "2001:db8::1"}

// validIPRangePattern matches the end of the rejection of an out-of-range clusterIP (ErrNotInRange in pkg/registry/core/service/ipallocator).
var validIPRangePattern = regexp.MustCompile(`The range of valid IPs is ([0-9a-fA-F.:]+/[0-9]+)`)

// rangesFromRejections reads the Service CIDRs from the rejection of dry runs that request an out-of-range address of each family. For
// a family that the cluster lacks, the message has no range. It returns an error only if the server does not respond.
func rangesFromRejections(ctx context.Context, client apiclient.Interface) (cidrs []netip.Prefix, err error) {
	for _, address := range outOfRangeAddresses {
		svc := &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{GenerateName: "conformance-"},
			Spec:       corev1.ServiceSpec{ClusterIP: address, Ports: []corev1.ServicePort{{Port: 80}}},
		}
		_, err := client.CoreV1().Services(corev1.NamespaceDefault).Create(ctx, svc, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err == nil {
			continue
		}
		if !isAPIRejection(err) {
			return nil, err
		}
		if found := validIPRangePattern.FindStringSubmatch(err.Error()); found != nil {
			if p, err := netip.ParsePrefix(found[1]); err == nil {
				cidrs = append(cidrs, p.Masked())
			}
		}
	}
	return cidrs, sortPrimaryFamilyFirst(ctx, client, cidrs)
}
