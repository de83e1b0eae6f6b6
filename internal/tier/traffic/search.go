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
		said, err := ask(candidate.Question{Name: name, Type: q.Type})
		switch {
		case err != nil:
			return said, err
		case said.Said == candidate.Found:
			return flattened(q, said), nil
		case said.Said != candidate.NoName && said.Said != candidate.NoRecords:
			said.Reason = strings.TrimSuffix(full+": "+said.Reason, ": ")
			return said, nil
		}
		last, tried = said, append(tried, full)
	}
	if last.Reason = "tried " + strings.Join(tried, ", "); len(tried) == 0 {
		last.Reason = "the pod's search list has no entry in " + domain
	}
	return last, nil
}

// flattened is an answer as an application sees it: without the aliases that led to the records. CoreDNS adds one if
// it walks the search list itself (plugin autopath).
func flattened(q candidate.Question, said candidate.Resolution) candidate.Resolution {
	var records []candidate.Record
	for _, r := range said.Records {
		if r.Type == q.Type {
			r.Name = q.Name
			records = append(records, r)
		}
	}
	if said.Records = records; len(records) == 0 {
		said.Said = candidate.NoRecords
	}
	return said
}
