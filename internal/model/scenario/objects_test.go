package scenario

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/model/hazard"
)

func TestSafeNamesFitTheLongestPortNameOfAnyState(t *testing.T) {
	const namespace = "conformance-abcde"
	long := strings.Repeat("p", 63)
	for _, c := range []struct {
		safe      bool
		laterPort string
		want      int
	}{
		{true, long, 128 - len(namespace+"/:"+long)}, {true, "http", 63}, {false, long, 63},
	} {
		var s Scenario
		for _, port := range []string{"tcp", c.laterPort} {
			s.States = append(s.States, State{Services: []Service{{LongName: true, Ports: []Port{{Name: port}}}}})
		}
		env := Environment{Namespace: namespace}
		if c.safe {
			env.MaxServiceName = hazard.MaxServiceName
		}
		if name := env.Place(0, s).ServiceName(0); len(name) != c.want {
			t.Errorf("%+v: the name %q has %d characters", c, name, len(name))
		}
	}
}
