package endpoints

import (
	"context"
	"fmt"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/util/insist"
)

func expectNoEndpointsObject(ctx context.Context, net *check.Network, svc *corev1.Service) {
	ginkgo.GinkgoHelper()
	if kit.EndpointsObject(ctx, net, svc) != nil {
		check.As("the Endpoints object of Service %s", svc.Name).Expected("none").Observed("it exists").
			Fail(fmt.Sprintf("an Endpoints object exists for Service %s", svc.Name))
	}
}

func createEndpointsObject(ctx context.Context, net *check.Network, svc *corev1.Service, labels map[string]string, subsets ...corev1.EndpointSubset) *corev1.Endpoints {
	ginkgo.GinkgoHelper()
	object, err := insist.Create(ctx, net.Client().CoreV1().Endpoints(svc.Namespace),
		&corev1.Endpoints{ObjectMeta: metav1.ObjectMeta{Name: svc.Name, Labels: labels}, Subsets: subsets})
	check.Must(err)
	return object
}

func createEndpointsForPods(ctx context.Context, net *check.Network, svc *corev1.Service, pods ...candidate.Pod) *corev1.Endpoints {
	ginkgo.GinkgoHelper()
	subset := corev1.EndpointSubset{}
	for _, a := range kit.AddressesOf(net.PrimaryFamily(), pods...) {
		subset.Addresses = append(subset.Addresses, corev1.EndpointAddress{IP: a})
	}
	for _, p := range svc.Spec.Ports {
		subset.Ports = append(subset.Ports, corev1.EndpointPort{Name: p.Name, Port: p.TargetPort.IntVal, Protocol: p.Protocol})
	}
	return createEndpointsObject(ctx, net, svc, nil, subset)
}

func updateEndpointsObject(ctx context.Context, net *check.Network, object *corev1.Endpoints) *corev1.Endpoints {
	ginkgo.GinkgoHelper()
	object, err := insist.Update(ctx, net.Client().CoreV1().Endpoints(object.Namespace), object)
	check.Must(err)
	return object
}
