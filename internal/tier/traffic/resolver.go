package traffic

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/service-conformance/conformance/framework/candidate"
)

// dnsResponseTimeout is how long to wait for a DNS response. The server is in the cluster and needs no upstream query.
const dnsResponseTimeout = 5 * time.Second

// maxDNSResponseBytes is the EDNS(0) UDP payload size (RFC 6891). It exceeds every DNS response for the Services that checks create.
const maxDNSResponseBytes = 16 << 10

var recordTypes = map[candidate.RecordType]dnsmessage.Type{
	candidate.A: dnsmessage.TypeA, candidate.AAAA: dnsmessage.TypeAAAA, candidate.CNAME: dnsmessage.TypeCNAME, candidate.SRV: dnsmessage.TypeSRV,
	candidate.PTR: dnsmessage.TypePTR, candidate.TXT: dnsmessage.TypeTXT,
}

// Ask sends one question over UDP to a DNS server ("10.96.0.10:53") and reads the response. domain is the cluster
// domain ("cluster.local."). Five seconds without a response is a result, not an error. An error means that the query
// could not be made, or that the context ended. Ask may be called concurrently.
func Ask(ctx context.Context, server, domain string, q candidate.Question) (candidate.Resolution, error) {
	id := uint16(rand.Uint32())
	query, err := packQuestion(id, domain, q)
	if err != nil {
		return candidate.Resolution{}, fmt.Errorf("query %s: %w", q, err)
	}
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "udp", server)
	if err != nil {
		return candidate.Resolution{}, fmt.Errorf("query %s: %w", q, err)
	}
	defer conn.Close()
	deadline := time.Now().Add(dnsResponseTimeout)
	if err := conn.SetDeadline(deadline); err != nil {
		return candidate.Resolution{}, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	if _, err = conn.Write(query); err == nil {
		buffer := make([]byte, maxDNSResponseBytes)
		for {
			var n int
			if n, err = conn.Read(buffer); err != nil {
				break
			}
			var message dnsmessage.Message
			if message.Unpack(buffer[:n]) == nil && (message.ID != id || !message.Response) {
				continue // not the response to this query
			}
			return parseResolution(buffer[:n], domain), nil
		}
	}
	if ctx.Err() != nil {
		return candidate.Resolution{}, context.Cause(ctx)
	}
	if timeout := net.Error(nil); errors.As(err, &timeout) && timeout.Timeout() {
		return candidate.Resolution{Said: candidate.Unanswered}, nil
	}
	return candidate.Resolution{Said: candidate.Unanswered, Reason: err.Error()}, nil // for example, the port is closed
}

func packQuestion(id uint16, domain string, q candidate.Question) ([]byte, error) {
	t, ok := recordTypes[q.Type]
	if !ok {
		return nil, fmt.Errorf("unknown record type %q", q.Type)
	}
	full := q.Name
	if !strings.HasSuffix(full, ".") {
		full += "." + domain
	}
	name, err := dnsmessage.NewName(full)
	if err != nil {
		return nil, fmt.Errorf("name %q: %w", full, err)
	}
	m := dnsmessage.Message{
		Header:    dnsmessage.Header{ID: id, RecursionDesired: true},
		Questions: []dnsmessage.Question{{Name: name, Type: t, Class: dnsmessage.ClassINET}},
	}
	var size dnsmessage.ResourceHeader
	if err := size.SetEDNS0(maxDNSResponseBytes, dnsmessage.RCodeSuccess, false); err != nil {
		return nil, err
	}
	m.Additionals = []dnsmessage.Resource{{Header: size, Body: &dnsmessage.OPTResource{}}}
	return m.Pack()
}

func parseResolution(packet []byte, domain string) candidate.Resolution {
	failed := func(format string, args ...any) candidate.Resolution {
		return candidate.Resolution{Said: candidate.Failed, Reason: fmt.Sprintf(format, args...)}
	}
	var m dnsmessage.Message
	if err := m.Unpack(packet); err != nil {
		return failed("unreadable message: %v", err)
	}
	switch {
	case m.RCode == dnsmessage.RCodeNameError:
		return candidate.Resolution{Said: candidate.NoName, TTL: ttlOf(&m)}
	case m.RCode != dnsmessage.RCodeSuccess:
		return failed("%s", strings.TrimPrefix(m.RCode.String(), "RCode"))
	case m.Truncated:
		return failed("truncated beyond %d bytes", maxDNSResponseBytes)
	}
	result := candidate.Resolution{Said: candidate.NoRecords, TTL: ttlOf(&m)}
	for _, a := range m.Answers {
		r := candidate.Record{Name: relativeName(domain, a.Header.Name)}
		switch body := a.Body.(type) {
		case *dnsmessage.AResource:
			r.Type, r.Address = candidate.A, netip.AddrFrom4(body.A)
		case *dnsmessage.AAAAResource:
			r.Type, r.Address = candidate.AAAA, netip.AddrFrom16(body.AAAA)
		case *dnsmessage.CNAMEResource:
			r.Type, r.Target = candidate.CNAME, relativeName(domain, body.CNAME)
		case *dnsmessage.SRVResource:
			r.Type, r.Target, r.Port = candidate.SRV, relativeName(domain, body.Target), int(body.Port)
		case *dnsmessage.PTRResource:
			r.Type, r.Target = candidate.PTR, relativeName(domain, body.PTR)
		case *dnsmessage.TXTResource:
			r.Type, r.Text = candidate.TXT, strings.Join(body.TXT, "")
		default:
			continue
		}
		result.Said, result.Records = candidate.Found, append(result.Records, r)
	}
	return result
}

// ttlOf returns how many seconds a cache may keep the message: its lowest record TTL, or the SOA's negative TTL if the answer section is empty.
func ttlOf(m *dnsmessage.Message) int {
	var all []uint32
	for _, a := range m.Answers {
		all = append(all, a.Header.TTL)
	}
	for _, a := range m.Authorities {
		if soa, is := a.Body.(*dnsmessage.SOAResource); is && len(m.Answers) == 0 {
			all = append(all, min(a.Header.TTL, soa.MinTTL))
		}
	}
	if len(all) == 0 {
		return 0
	}
	return int(slices.Min(all))
}

// relativeName strips the cluster domain from a name, because candidate.Question and candidate.Record use relative names.
func relativeName(domain string, name dnsmessage.Name) string {
	short, _ := strings.CutSuffix(name.String(), "."+domain)
	return short
}
