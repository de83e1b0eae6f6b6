package candidate

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Question is a query to the cluster DNS. Names in the cluster domain omit that domain ("app.default.svc"), here and in
// records, so that no check needs to know it. Any other name ends in a dot ("www.example.com.").
type Question struct {
	Name string     `json:"name"`
	Type RecordType `json:"type"`
	// From, if set, is a pod that the check has started, and needs spec.DNSSearchList. Name is then a short name, which is resolved
	// through that pod's search list. The Resolution has only records of the requested Type, with the short name as their Name.
	From PodName `json:"from,omitzero"`
	// Direct sends the question to a pod of the DNS Service instead of to its cluster IP, so that no proxy is involved.
	Direct bool `json:"direct,omitempty"`
}

func (q Question) String() string { return fmt.Sprintf("%s %s", q.Name, q.Type) }

// RecordType is a type of DNS records.
type RecordType string

// The record types that checks use (RFC 1035, RFC 3596, RFC 2782). The names of PTR records are below in-addr.arpa. and ip6.arpa.
const (
	A     RecordType = "A"
	AAAA  RecordType = "AAAA"
	CNAME RecordType = "CNAME"
	SRV   RecordType = "SRV"
	PTR   RecordType = "PTR"
	TXT   RecordType = "TXT"
)

// Record is a DNS record.
type Record struct {
	// Name is the owner name of the record.
	Name string     `json:"name"`
	Type RecordType `json:"type"`
	// Address is set for A and AAAA records.
	Address netip.Addr `json:"address,omitzero"`
	// Target is the name that a CNAME, SRV or PTR record points to. Port is set for SRV records.
	Target string `json:"target,omitempty"`
	Port   int    `json:"port,omitempty"`
	// Text is the strings of a TXT record, joined without a separator.
	Text string `json:"text,omitempty"`
}

func (r Record) String() string {
	switch r.Type {
	case A, AAAA:
		return r.Address.String()
	case SRV:
		return fmt.Sprintf("%s:%d", r.Target, r.Port)
	case TXT:
		return fmt.Sprintf("TXT %q", r.Text)
	}
	return fmt.Sprintf("%s %s", r.Type, r.Target)
}

// ReverseName returns the name of the PTR records for an address (RFC 1035 section 3.5, RFC 3596 section 2.5).
func ReverseName(a netip.Addr) string {
	var b strings.Builder
	if a.Is4() {
		for _, octet := range slices.Backward(a.AsSlice()) {
			fmt.Fprintf(&b, "%d.", octet)
		}
		return b.String() + "in-addr.arpa."
	}
	for _, octet := range slices.Backward(a.AsSlice()) {
		fmt.Fprintf(&b, "%x.%x.", octet&0xf, octet>>4)
	}
	return b.String() + "ip6.arpa."
}

// Said is the status of a DNS response: records were found, the name does not exist, and so on.
type Said string

// The classes of DNS response.
const (
	Found      Said = "found"
	NoName     Said = "no such name" // NXDOMAIN
	NoRecords  Said = "no records"   // the name exists without records of the type
	Failed     Said = "failed"       // another response code, or a message that cannot be read
	Unanswered Said = "no answer"    // a timeout
)

// Resolution is the response of the cluster DNS to a Question.
type Resolution struct {
	Said Said `json:"said"`
	// Records are the records of the answer section that have a known type.
	Records []Record `json:"records,omitempty"`
	// TTL is how many seconds a cache may keep the answer, or 0 if unknown (RFC 1035 section 3.2.1; RFC 2308 section 5 if negative).
	TTL int `json:"ttl,omitempty"`
	// Reason explains the error if Said is Failed. For a query through a search list, it lists the names that were tried.
	Reason string `json:"reason,omitempty"`
	// Domain is the cluster domain that the question was asked in, without a trailing dot. Empty means cluster.local.
	Domain string `json:"domain,omitempty"`
}
