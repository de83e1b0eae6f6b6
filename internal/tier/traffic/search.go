package traffic

import (
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Search resolves q by trying each domain in the DNS search list of the pod q.From, as the pod's resolver would. It skips domains outside the
// cluster domain, so that no query leaves the cluster. If q.From is empty, it passes q to sendQuery unchanged.
func Search(q candidate.Question, list []string, domain string, sendQuery func(candidate.Question) (candidate.Resolution, error)) (candidate.Resolution, error) {
	if q.From.Name == "" {
		return sendQuery(q)
	}
	var tried []string
	last := candidate.Resolution{Said: candidate.NoName}
	for _, entry := range list {
		full := q.Name + "." + strings.TrimSuffix(entry, ".")
		name, inCluster := strings.CutSuffix(full, "."+domain)
		if !inCluster {
			continue
		}
		result, err := sendQuery(candidate.Question{Name: name, Type: q.Type})
		switch {
		case err != nil:
			return result, err
		case result.Said == candidate.Found:
			return withoutCNAMEs(q, result), nil
		case result.Said != candidate.NoName && result.Said != candidate.NoRecords:
			result.Reason = strings.TrimSuffix(full+": "+result.Reason, ": ")
			return result, nil
		}
		last, tried = result, append(tried, full)
	}
	last.Reason = "tried " + strings.Join(tried, ", ")
	if len(tried) == 0 {
		last.Reason = "the pod's search list has no entry in " + domain
	}
	return last, nil
}

// withoutCNAMEs returns result as an application sees it: without the CNAME records that led to the requested records. CoreDNS
// adds a CNAME if it walks the search list itself (the autopath plugin).
func withoutCNAMEs(q candidate.Question, result candidate.Resolution) candidate.Resolution {
	var records []candidate.Record
	for _, r := range result.Records {
		if r.Type == q.Type {
			r.Name = q.Name
			records = append(records, r)
		}
	}
	result.Records = records
	if len(records) == 0 {
		result.Said = candidate.NoRecords
	}
	return result
}
