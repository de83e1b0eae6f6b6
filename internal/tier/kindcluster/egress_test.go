package kindcluster

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

func TestOnlyTheQueriesOfChecksAreKeptFromTheUpstreamResolver(t *testing.T) {
	const udpHeader, tcpHeaderAndLength = 8, 32 + 2
	rules := (&egressFilter{blockedQueryPatterns: testQueryPatterns}).dnsRejectRules()
	types := map[string]dnsmessage.Type{"": dnsmessage.TypeA, "AAAA": dnsmessage.TypeAAAA, "NS": dnsmessage.TypeNS, "HINFO": dnsmessage.TypeHINFO}
	for name, want := range map[string]bool{
		"example.com.": true, "host.example.com.": true, "9.0.96.10.in-addr.arpa.": true, strings.Repeat("f.", 32) + "ip6.arpa.": true,
		"kind-control-plane.": false, "myexample.com.": false, "example.com.test.": false,
		". NS": true, "5577006791947779410.8674665223082153551. HINFO": true, "registry.test. NS": false, "registry.test. AAAA": false,
	} {
		host, kind, _ := strings.Cut(name, " ")
		query, err := (&dnsmessage.Message{Questions: []dnsmessage.Question{{Name: dnsmessage.MustNewName(host), Type: types[kind], Class: dnsmessage.ClassINET}}}).Pack()
		if err != nil {
			t.Fatal(err)
		}
		for _, header := range []int{udpHeader, tcpHeaderAndLength} {
			packet, refused := append(make([]byte, header), query...), false
			for rule := range strings.Lines(rules) {
				var offset, bits int
				var value []byte
				if _, err := fmt.Sscanf(rule, "@th,%d,%d 0x%x reject", &offset, &bits, &value); err != nil || bits > 128 { // nftables matches at most 128 bits at a time
					t.Fatalf("%s: %v", rule, err)
				}
				refused = refused || bytes.HasPrefix(packet[min(offset/8, len(packet)):], value)
			}
			if refused != want {
				t.Errorf("%s behind %d bytes: refused is %t", name, header, refused)
			}
		}
	}
}
