package traffic

import (
	"net/netip"
	"reflect"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestSearchStaysInTheClusterDomain(t *testing.T) {
	address := netip.MustParseAddr("10.96.0.7")
	found := func(name string, aliases ...candidate.Record) candidate.Resolution {
		return candidate.Resolution{Said: candidate.Found, Records: append(aliases, candidate.Record{Name: name, Type: candidate.A, Address: address})}
	}
	zone := map[string]candidate.Resolution{
		"app.own.svc":        found("app.own.svc"),
		"app.other.svc":      found("app.other.svc"),
		"auto.other.own.svc": found("auto.other.svc", candidate.Record{Name: "auto.other.own.svc", Type: candidate.CNAME, Target: "auto.other.svc"}),
		"broken.own.svc":     {Said: candidate.Failed, Reason: "ServerFailure"},
	}
	usual := []string{"own.svc.k8s.test", "corp.example.com", "svc.k8s.test.", "k8s.test", "notk8s.test"}
	for _, c := range []struct {
		name  string
		list  []string
		asked []string
		want  candidate.Resolution
	}{
		{"app", usual, []string{"app.own.svc"}, found("app")},
		{"app.other", usual, []string{"app.other.own.svc", "app.other.svc"}, found("app.other")},
		{"auto.other", usual, []string{"auto.other.own.svc"}, found("auto.other")},
		{"broken", usual, []string{"broken.own.svc"}, candidate.Resolution{Said: candidate.Failed, Reason: "broken.own.svc.k8s.test: ServerFailure"}},
		{"no", usual, []string{"no.own.svc", "no.svc", "no"}, candidate.Resolution{Said: candidate.NoName, Reason: "tried no.own.svc.k8s.test, no.svc.k8s.test, no.k8s.test"}},
		{"app", []string{"example.com"}, nil, candidate.Resolution{Said: candidate.NoName, Reason: "the pod's search list has no entry in k8s.test"}},
	} {
		var asked []string
		q := candidate.Question{Name: c.name, Type: candidate.A, From: candidate.PodName{Namespace: "own", Name: "client"}}
		got, err := Search(q, c.list, "k8s.test", func(q candidate.Question) (candidate.Resolution, error) {
			asked = append(asked, q.Name)
			if result, known := zone[q.Name]; known {
				return result, nil
			}
			return candidate.Resolution{Said: candidate.NoName}, nil
		})
		if err != nil || !reflect.DeepEqual(got, c.want) || !reflect.DeepEqual(asked, c.asked) {
			t.Errorf("%s: got %+v, %v after asking for %v; want %+v after %v", c.name, got, err, asked, c.want, c.asked)
		}
	}
}
