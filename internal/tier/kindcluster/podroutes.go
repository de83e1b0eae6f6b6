package kindcluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// podRoutesTimeout is three times the interval at which kindnetd adds routes.
const podRoutesTimeout = 30 * time.Second

// waitForPodRoutes waits until each node has a route to the pods of the others. kindnetd makes its own node ready before its peers have added
// theirs. It is only for kind's own pod network, because others may not use such routes.
func (k *Kind) waitForPodRoutes(ctx context.Context, kubeconfig string) error {
	client, err := clientFromKubeconfig(kubeconfig)
	if err != nil {
		return err
	}
	list, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	all, err := k.nodes()
	if err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, podRoutesTimeout)
	defer cancel()
	// A route that stays missing is left to the controls of the checks, so that it costs only the cases on that path.
	_ = pollUntilNil(waiting, func(ctx context.Context) error {
		_, err := runOnNodes(ctx, all, func(i int) string { return podRoutesScript(all[i].String(), list.Items) })
		return err
	})
	return ctx.Err()
}

// podRoutesScript returns a script that fails unless the named node has a route for each pod CIDR of the other nodes.
func podRoutesScript(name string, all []corev1.Node) string {
	var script strings.Builder
	for i := range all {
		if all[i].Name == name {
			continue
		}
		for _, cidr := range parseValidCIDRs(all[i].Spec.PodCIDRs) {
			fmt.Fprintf(&script, "test -n \"$(ip %s route show %s)\"\n", ipFamilyFlag(cidr.Addr()), cidr)
		}
	}
	return script.String()
}
