package workload

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/history"
	"github.com/service-conformance/conformance/internal/util/rewatch"
)

// ipAddressEvent is a watch event for an IPAddress.
type ipAddressEvent struct {
	at   time.Duration
	kind watch.EventType
	ip   *networkingv1.IPAddress
}

// watchIPAddresses starts recording the watch events of IPAddress objects. It uses the last server, because only the first is ever restarted.
func (s *Run) watchIPAddresses(ctx context.Context) {
	ginkgo.GinkgoHelper()
	last := s.servers[len(s.servers)-1]
	if !last.Has(spec.ServiceCIDRAPI) {
		return
	}
	addresses := last.Client().NetworkingV1().IPAddresses()
	existing, err := addresses.List(ctx, metav1.ListOptions{})
	check.Must(err)
	for i := range existing.Items {
		s.ipAddressEvents = append(s.ipAddressEvents, ipAddressEvent{s.now(), watch.Added, &existing.Items[i]})
	}
	events, err := rewatch.Start(ctx, addresses.Watch, metav1.ListOptions{ResourceVersion: existing.ResourceVersion})
	check.Must(err)
	ginkgo.DeferCleanup(events.Stop)
	s.watchesIPAddresses, s.eventsChanged = true, make(chan struct{}, 1)
	go func() {
		defer close(s.eventsChanged)
		for e := range events.ResultChan() {
			ip, isAddress := e.Object.(*networkingv1.IPAddress)
			if !isAddress {
				continue
			}
			s.mu.Lock()
			s.ipAddressEvents = append(s.ipAddressEvents, ipAddressEvent{s.now(), e.Type, ip})
			s.mu.Unlock()
			select {
			case s.eventsChanged <- struct{}{}:
			default:
			}
		}
	}()
}

// recordIPAddressEvents adds the watch events of the given IP's IPAddress object to the evidence in the report.
func (s *Run) recordIPAddressEvents(ip string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var descriptions []string
	for _, o := range s.ipAddressEvents {
		if o.ip.Name == ip {
			parent := "no parent"
			if o.ip.Spec.ParentRef != nil {
				parent = o.ip.Spec.ParentRef.Name
			}
			descriptions = append(descriptions, fmt.Sprintf("%s %s for %s", formatOffset(o.at), strings.ToLower(string(o.kind)), parent))
		}
	}
	if len(descriptions) > 0 {
		check.Record("IPAddress "+ip, "%s", strings.Join(descriptions, ", "))
	}
}

// recreatedAddresses returns the addresses whose IPAddress was deleted and then created again, with a new UID, for a Service
// that is gone. The repair loop of kube-apiserver can do that if its cache is stale (see check.ControlPlane.AddressObject).
func (s *Run) recreatedAddresses(ctx context.Context) (again []string) {
	ginkgo.GinkgoHelper()
	if !s.watchesIPAddresses {
		return nil
	}
	last := s.servers[len(s.servers)-1]
	now, err := last.Client().NetworkingV1().IPAddresses().List(ctx, metav1.ListOptions{})
	check.Must(err)
	left := map[string]*networkingv1.IPAddress{}
	for i := range now.Items {
		if ip := &now.Items[i]; s.history.Initially[ip.Name] == history.Free && s.isRequestable(ip.Name) {
			left[ip.Name] = ip
		}
	}
	if len(left) == 0 {
		return nil
	}
	check.Record("orphaned IPAddress objects", "%d at the end", len(left))
	scan := func() (again []string, all bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		seen := map[string]bool{}
		for _, o := range s.ipAddressEvents {
			now := left[o.ip.Name]
			switch {
			case now == nil:
			case o.ip.UID == now.UID:
				seen[now.Name] = true
			case o.kind == watch.Deleted && reflect.DeepEqual(o.ip.Spec.ParentRef, now.Spec.ParentRef) && !slices.Contains(again, now.Name):
				again = append(again, now.Name)
			}
		}
		return again, len(seen) == len(left)
	}
	for {
		again, all := scan()
		if all {
			return again
		}
		select {
		case _, open := <-s.eventsChanged:
			if !open {
				again, _ = scan()
				return again
			}
		case <-ctx.Done():
			return again
		}
	}
}
