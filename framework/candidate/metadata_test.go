package candidate

import (
	"context"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// podSecurityLabelPolicy is a fake client that rejects a namespace that has a Pod Security label, unless its code field is 201.
type podSecurityLabelPolicy struct {
	insist.Creator[*corev1.Namespace]
	code     int32
	requests int
}

func (p *podSecurityLabelPolicy) Create(_ context.Context, ns *corev1.Namespace, _ metav1.CreateOptions) (*corev1.Namespace, error) {
	p.requests++
	if p.code != http.StatusCreated && ns.Labels[testobjects.PodSecurityLabel] != "" {
		return nil, &apierrors.StatusError{ErrStatus: metav1.Status{Code: p.code}}
	}
	return ns, nil
}

func TestTheRunsOwnPodSecurityLabelIsOptional(t *testing.T) {
	labels := map[string]string{testobjects.PodSecurityLabel: "privileged"}
	for name, c := range map[string]struct {
		metadata            Metadata
		code                int32
		requests            int
		withoutLabel, fails bool
	}{
		"admitted":            {code: http.StatusCreated, requests: 1},
		"denied by a webhook": {code: http.StatusForbidden, requests: 2, withoutLabel: true},
		"denied by a policy":  {code: http.StatusUnprocessableEntity, requests: 2, withoutLabel: true},
		"denied before":       {metadata: Metadata{NoPodSecurityLabel: true}, code: http.StatusForbidden, requests: 1, withoutLabel: true},
		"the user's own":      {metadata: Metadata{NamespaceLabels: labels}, code: http.StatusForbidden, requests: 1, fails: true},
		"a busy server":       {code: http.StatusTooManyRequests, requests: 1, fails: true},
	} {
		policy := &podSecurityLabelPolicy{code: c.code}
		withoutLabel, err := c.metadata.CreateNamespace(t.Context(), policy, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Labels: labels}})
		if policy.requests != c.requests || withoutLabel != c.withoutLabel || (err != nil) != c.fails {
			t.Errorf("%s: %d requests, without the label %t, error %v", name, policy.requests, withoutLabel, err)
		}
	}
}
