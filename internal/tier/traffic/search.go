package traffic

import (
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Search resolves a question that names a pod through that pod's search list, as its resolver would. It tries only the
// entries in the cluster domain, so that no query leaves the cluster. Any other question is passed to ask as it is.
func Search(q candidate.Question, list []string, domain string, ask func(candidate.Question) (candidate.Resolution, error)) (candidate.Resolution, error) {
	if q.From.Name == "" {
		return ask(q)
	}
	var tried []string
	last := candidate.Resolution{Said: candidate.NoName}
	for _, entry := range list {
		full := q.Name + "." + strings.TrimSuffix(entry, ".")
		name, inCluster := strings.CutSuffix(full, "."+domain)
		if !inCluster {
			continue
		}
		result, err := ask(candidate.Question{Name: name, Type: q.Type})
		switch {
		case err != nil:
			return result, err
		case result.Said == candidate.Found:
			return flattened(q, result), nil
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

// flattened is an answer as an application sees it: without the aliases that led to the records. CoreDNS adds one if
// it walks the search list itself (plugin autopath).
func flattened(q candidate.Question, result candidate.Resolution) candidate.Resolution {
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
