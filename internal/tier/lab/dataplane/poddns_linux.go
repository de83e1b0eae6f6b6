package dataplane

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// The namespace and name of the cluster DNS Service, as in kubeadm (cmd/kubeadm/app/phases/addons/dns/manifests.go).
const (
	dnsNamespace   = metav1.NamespaceSystem
	dnsServiceName = "kube-dns"
	// dnsClusterIPOffset is the offset of the DNS Service's cluster IP in the Service CIDR, if the CIDR is large enough (GetDNSIP in
	// cmd/kubeadm/app/constants/constants.go).
	dnsClusterIPOffset = 10
)

// GiveDNS sets up cluster DNS in a persistent lab. Nodes and pods reach CoreDNS at the cluster IP of the kube-dns Service, and so
// through their proxies. It does nothing if there is no CoreDNS binary.
func (w *World) GiveDNS(ctx context.Context) error {
	if w.parts.CoreDNS == "" {
		return nil
	}
	if err := w.ensureDNS(ctx); err != nil {
		return err
	}
	address, err := w.createDNSService(ctx)
	if err != nil {
		return fmt.Errorf("create the cluster DNS Service: %w", err)
	}
	return mountResolvConf(resolvConfPath, w.parts.Dir.File("resolv.conf"), resolvConfContent(address))
}

// createDNSService creates the kube-dns Service and its EndpointSlice, and returns the cluster IP.
func (w *World) createDNSService(ctx context.Context) (string, error) {
	udp, tcp := corev1.ProtocolUDP, corev1.ProtocolTCP
	service := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: dnsServiceName, Namespace: dnsNamespace},
		Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{
			{Name: "dns", Protocol: udp, Port: programs.DNSPort, TargetPort: intstr.FromInt32(programs.DNSPort)},
			{Name: "dns-tcp", Protocol: tcp, Port: programs.DNSPort, TargetPort: intstr.FromInt32(programs.DNSPort)},
		}},
	}
	r := w.Server.Ranges.Primary
	address := r.Addr()
	for range dnsClusterIPOffset {
		address = address.Next()
	}
	if beyond := address.Next(); r.Contains(beyond) { // the last address of a range cannot be allocated, so in a small range let the server choose
		service.Spec.ClusterIP = address.String()
	}
	created, err := insist.Create(ctx, w.Api.CoreV1().Services(dnsNamespace), service)
	if err != nil {
		return "", err
	}
	yes, family := true, discoveryv1.AddressTypeIPv4
	if w.Server.Reach.Is6() {
		family = discoveryv1.AddressTypeIPv6
	}
	port := int32(programs.DNSPort)
	names := []string{"dns", "dns-tcp"}
	_, err = insist.Create(ctx, w.Api.DiscoveryV1().EndpointSlices(dnsNamespace), &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Name: dnsServiceName, Namespace: dnsNamespace, Labels: map[string]string{discoveryv1.LabelServiceName: dnsServiceName}},
		AddressType: family,
		Endpoints:   []discoveryv1.Endpoint{{Addresses: []string{w.Server.Reach.String()}, Conditions: discoveryv1.EndpointConditions{Ready: &yes}}},
		Ports: []discoveryv1.EndpointPort{
			{Name: &names[0], Protocol: &udp, Port: &port}, {Name: &names[1], Protocol: &tcp, Port: &port},
		},
	})
	return created.Spec.ClusterIP, err
}

const resolvConfPath = "/etc/resolv.conf" // see resolv.conf(5)

// resolvConfContent returns the resolv.conf that a kubelet writes for pods in the "default" namespace. For pods in
// other namespaces, `lab shell` overrides the search list with LOCALDOMAIN.
func resolvConfContent(address string) string {
	return fmt.Sprintf("nameserver %s\nsearch %s\noptions ndots:5\n", address, programs.SearchList(metav1.NamespaceDefault))
}

// mountResolvConf writes content to sourcePath, and bind-mounts that file over resolvPath in this process's mount namespace, if resolvPath exists.
func mountResolvConf(resolvPath, sourcePath, content string) error {
	if err := os.WriteFile(sourcePath, []byte(content), 0o644); err != nil {
		return err
	}
	if _, err := os.Lstat(resolvPath); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	target, err := os.Readlink(resolvPath)
	if err == nil { // often a symlink into /run, which is empty in this mount namespace
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(resolvPath), target)
		}
		if _, err := os.Stat(target); errors.Is(err, fs.ErrNotExist) {
			if !strings.HasPrefix(target, "/run/") {
				return nil // the target is outside the private /run, so creating it would change the host
			}
			if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
				return fmt.Errorf("create the target of symlink %s: %w", resolvPath, err)
			}
			return os.WriteFile(target, []byte(content), 0o644)
		}
		resolvPath = target
	}
	if err := unix.Mount(sourcePath, resolvPath, "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("use the cluster DNS (mount over %s): %w", resolvPath, err)
	}
	return nil
}
