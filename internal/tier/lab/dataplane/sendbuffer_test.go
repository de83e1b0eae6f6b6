package dataplane

import (
	"testing"

	"github.com/service-conformance/conformance/internal/environment"
)

func TestASmallSendBufferIsRefusedOnlyForNFTablesWithoutRoot(t *testing.T) {
	for _, c := range []struct {
		mode    string
		uid     int
		size    string
		refused bool
	}{
		{environment.NFTables, 1000, "212992\n", true},
		{environment.NFTables, 1000, "16777216\n", false},
		{environment.NFTables, 1000, "", false},
		{environment.NFTables, 0, "212992\n", false},
		{environment.DefaultProxyMode, 1000, "212992\n", false},
	} {
		if err := checkSendBuffer(ProxyOptions{Mode: c.mode}, c.uid, c.size); (err != nil) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
