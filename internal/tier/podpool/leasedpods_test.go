package podpool

import (
	"errors"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestLeasedPodsAreSentFromAndChangedByTheirLease(t *testing.T) {
	var pods LeasedPods[string]
	own, lent, unknown := candidate.PodName{Name: "own"}, candidate.PodName{Name: "lent"}, candidate.PodName{Name: "strange"}
	if err := errors.Join(pods.AddOwn(own, "a"), pods.AddLent(lent, "b")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		find func(candidate.PodName) (string, error)
		name candidate.PodName
		want string // empty if the pod must not be found
	}{
		{pods.Own, own, "a"}, {pods.Own, lent, ""}, {pods.Own, unknown, ""},
		{pods.Sender, own, "a"}, {pods.Sender, lent, "b"}, {pods.Sender, unknown, ""},
	} {
		if got, err := c.find(c.name); got != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%s: %q, %v; want %q", c.name, got, err, c.want)
		}
	}
	pods.Forget(lent) // a lease cannot remove a shared pod
	if _, err := pods.Sender(lent); err != nil {
		t.Error(err)
	}
	pods.Forget(own)
	if _, err := pods.Own(own); err == nil {
		t.Error("a pod that was removed is still there")
	}
}

func TestReleasedLeasesTakeNoPods(t *testing.T) {
	var pods LeasedPods[string]
	name := candidate.PodName{Name: "pod"}
	if err := errors.Join(pods.AddOwn(name, "a"), pods.AddLent(name, "b")); err != nil {
		t.Fatal(err)
	}
	own, lent := pods.Release()
	if !slices.Equal(own, []string{"a"}) || !slices.Equal(lent, []string{"b"}) {
		t.Errorf("released %q and %q", own, lent)
	}
	if err := pods.AddOwn(name, "c"); !errors.Is(err, ErrReleased) {
		t.Errorf("own: %v", err)
	}
	if err := pods.AddLent(name, "c"); !errors.Is(err, ErrReleased) {
		t.Errorf("lent: %v", err)
	}
	if _, err := pods.Sender(name); err == nil {
		t.Error("a pod is found after the release")
	}
}
