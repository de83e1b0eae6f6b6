package ranges

import (
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/environment"
)

func objectWithAnnotation(t *testing.T, value string) []byte {
	t.Helper()
	document, err := json.Marshal(map[string]any{"annotations": map[string]string{"example.com/network": value}})
	if err != nil {
		t.Fatal(err)
	}
	return document
}

func TestAnAddedCIDRAvoidsTheNetworksInAnnotations(t *testing.T) {
	for value, want := range map[string]string{
		"198.18.0.0/24":                           "198.18.1.0/26",
		`{"default":["198.18.0.0/24"]}`:           "198.18.1.0/26",
		`{"default":"198.18.0.0\/24"}`:            "198.18.1.0/26",
		"198.18.0.5,fd00::5":                      "198.18.0.64/26",
		"peers:\n198.18.0.5:179->198.18.0.70:179": "198.18.0.128/26",
		"https://198.18.0.5/8080":                 "198.18.0.64/26",
		"--cluster-cidr=198.18.0.9/15":            "100.127.0.0/26",
		"0.0.0.0/0 at 12:30:00, v1.2.3":           "198.18.0.0/26",
		"198.18.0.5,2001:db8:52::5":               "2001:db8:52::40/122",
		"[2001:DB8:52::5]:443":                    "2001:db8:52::40/122",
		"node:2001:db8:52::/120":                  "2001:db8:52::100/122",
	} {
		ranges := environment.ServiceCIDRPool{}.Ranges(strings.Contains(want, ":"))
		if got := findUnusedCIDR(ranges, 6, networksIn(objectWithAnnotation(t, value))); got.String() != want {
			t.Errorf("%q: %s, want %s", value, got, want)
		}
	}
}

func TestTheSmallestPoolHoldsAllAddedCIDRs(t *testing.T) {
	pool, err := environment.ParseServiceCIDRPool([]string{"172.21.0.0/18", "fd00:5::/64"})
	if err != nil {
		t.Fatal(err)
	}
	var taken []netip.Prefix
	for _, bits := range slices.Sorted(maps.Keys(requirementsByHostBits)) {
		taken = append(taken, findUnusedCIDR(pool.Ranges(false), bits, taken))
		if !pool.Allows(taken[len(taken)-1]) {
			t.Fatalf("added %v", taken)
		}
	}
	if got := findUnusedCIDR(pool.Ranges(true), 6, pool.CIDRs); got.IsValid() {
		t.Errorf("%s comes from a pool that is taken", got)
	}
}

func FuzzNetworksIn(f *testing.F) {
	f.Add(`{"default":[`, "]}")
	f.Fuzz(func(t *testing.T, before, after string) {
		for _, cidr := range []string{"198.18.0.0/24", "fd00:5::/64"} {
			if text := before + `"` + cidr + `"` + after; !slices.Contains(networksIn(objectWithAnnotation(t, text)), netip.MustParsePrefix(cidr)) {
				t.Errorf("%s was not found in %q", cidr, text)
			}
		}
	})
}
