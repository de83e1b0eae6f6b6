package reproducer

import (
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// plan is a transcript in which variables have replaced whatever differs from run to run.
type plan struct {
	*transcript.Transcript
	facts     bug.Facts // of the failure
	cidrs     []netip.Prefix
	nodePorts spec.PortRange
	steps     []*step
	variables []*variable
	// bound maps each recorded value to its variable. named has the words that appear literally in requests.
	bound map[string]*variable
	named map[string]bool
	needs transcript.Needs

	policy Policy
}

// step is a step of the transcript, with its templates and expectations for the script.
type step struct {
	transcript.Step
	target, body template
	recorded     *response
	// object is the collection and name of what a request is about, such as "/api/v1/namespaces/a/services/b".
	object string

	// The script reports the bug unless all conditions of expect hold or, with anyOf, at least one. Values are templates.
	expect []transcript.Condition
	anyOf  bool
	note   string
	// The script also reports the bug if the server allocates outside of bands.
	bands []band
	// fork says that a correct server may answer otherwise, and then the rest of the steps do not apply.
	fork bool

	// probe is the connection attempt that the script makes, to host and port.
	probe      *transcript.Probe
	host, port template
}

// variable is a value that the cluster chooses.
type variable struct {
	id    int
	kind  kind
	value string // as recorded
	// step and path locate the value in a response or a pod. For a node's name or address, node is set instead of step.
	step *step
	node string
	path string
}

// kind is the type of a chosen value, and the stem of its name in a script.
type kind string

const (
	address         kind = "ip"
	nodePort        kind = "node_port"
	resourceVersion kind = "version"
	uid             kind = "uid"
	timestamp       kind = "time"
	objectName      kind = "name"
	continueToken   kind = "token"
	nodeName        kind = "node"
	namespace       kind = "ns"
)

var kinds = map[string]kind{
	"clusterIP": address, "clusterIPs": address, "nodePort": nodePort, "healthCheckNodePort": nodePort, "resourceVersion": resourceVersion,
	"uid": uid, "creationTimestamp": timestamp, "deletionTimestamp": timestamp, "continue": continueToken,
}

// lastKey matches the last key of a JSONPath.
var lastKey = regexp.MustCompile(`((?:\\\.|[^.\[])+)(?:\[[\d*]+\])*$`)

func keyOf(path string) string {
	if m := lastKey.FindStringSubmatch(path); m != nil {
		return m[1]
	}
	return ""
}

// template is text with references to variables, each a number between two NUL characters.
type template string

func (v *variable) reference() template { return template(fmt.Sprintf("\x00%d\x00", v.id)) }

// expand returns the text, with literal applied to what is between the variables.
func (p *plan) expand(t template, literal func(string) string, value func(*variable) string) string {
	var b strings.Builder
	for i, part := range strings.Split(string(t), "\x00") {
		if i%2 == 0 {
			b.WriteString(literal(part))
			continue
		}
		id := 0
		for _, digit := range part {
			id = 10*id + int(digit-'0')
		}
		b.WriteString(value(p.variables[id]))
	}
	return b.String()
}

func unchanged(s string) string { return s }

func (p *plan) uses(s *step) (used []*variable) {
	all := s.target + s.body + s.host + s.port
	for _, c := range s.expect {
		all += template(c.Value)
	}
	p.expand(all, unchanged, func(v *variable) string {
		used = append(used, v)
		return ""
	})
	return used
}

func (p *plan) bind(v variable) *variable {
	v.id = len(p.variables)
	p.variables = append(p.variables, &v)
	p.bound[v.value] = &v
	return &v
}

// word matches an address, a number, a name or another value in a request. It skips percent-encoded characters.
var word = regexp.MustCompile(`%[0-9A-F]{2}|[0-9A-Za-z](?:[0-9A-Za-z:._-]*[0-9A-Za-z_-])?`)

// afterVersionKey matches the text before a resourceVersion, which is a number like any other.
var afterVersionKey = regexp.MustCompile(`resourceVersion(?:=|"?: ?"?|","value":")$`)

// templateOf replaces recorded values with the variables that are bound so far.
func (p *plan) templateOf(text string) template {
	text = strings.ReplaceAll(text, "\x00", "")
	var b strings.Builder
	end := 0
	for _, at := range word.FindAllStringIndex(text, -1) {
		w := text[at[0]:at[1]]
		b.WriteString(text[end:at[0]])
		end = at[1]
		if v := p.bound[w]; v != nil && (v.kind != resourceVersion || afterVersionKey.MatchString(text[max(0, at[0]-32):at[0]])) {
			b.WriteString(string(v.reference()))
			continue
		}
		for _, name := range p.Namespaces { // they are part of other names too
			if before, after, found := strings.Cut(w, name); found && (after == "" || after[0] == '-' || after[0] == '.') {
				w = before + string(p.bound[name].reference()) + after
				break
			}
		}
		b.WriteString(w)
	}
	return template(b.String() + text[end:])
}

var (
	dnsName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]*$`)
	// plainRequest matches a method and a target that fit into an HTTP request line, and plainHeader a header's value.
	plainRequest = regexp.MustCompile(`^(GET|POST|PUT|PATCH|DELETE) /[!-~]*$`)
	plainHeader  = regexp.MustCompile(`^[ -~]*$`)
	// managedFields matches what the server adds to an object, and keeps if an update leaves it out.
	managedFields = regexp.MustCompile(`,"managedFields":\[\{"manager":.*?\}(?:,"subresource":"status")?\}\]`)
	schemaHash    = regexp.MustCompile(`\?hash=\w*$`)
	nameInBody    = regexp.MustCompile(`"metadata":\{"name":"([^"]*)"`)
)

// newPlan builds a plan from a transcript, which is untrusted input.
func newPlan(t *transcript.Transcript) (*plan, error) {
	p := &plan{Transcript: t, bound: map[string]*variable{}, named: map[string]bool{}, needs: t.Needs}
	var err error
	if p.cidrs, err = spec.ParseServiceCIDRs(strings.Join(t.ServiceCIDRs, ",")); err != nil {
		return nil, noScript("the Service CIDR of the cluster is unknown; run the check with --service-cidr")
	}
	if p.nodePorts, err = spec.ParsePortRange(t.NodePorts); err != nil || len(t.Namespaces) == 0 {
		return nil, errMalformed
	}
	for _, name := range t.Namespaces {
		if !strings.HasPrefix(name, "conformance-") || !dnsName.MatchString(name) {
			return nil, errMalformed
		}
		p.bind(variable{kind: namespace, value: name})
	}
	for _, node := range t.Nodes {
		p.bind(variable{kind: nodeName, value: node.Name, node: node.Name})
		for _, a := range node.Addresses {
			p.bind(variable{kind: address, value: a, node: node.Name})
		}
	}
	for _, recorded := range t.Steps {
		s := &step{Step: recorded}
		switch {
		case s.Request != nil:
			err = p.readRequest(s)
		case s.Pod != nil:
			err = p.readPod(s)
		default:
			p.readProbes(s)
		}
		if err != nil {
			return nil, err
		}
		p.steps = append(p.steps, s)
	}
	return p, nil
}

var errMalformed = noScript("the transcript in the report is malformed")

func (p *plan) readRequest(s *step) error {
	q := s.Request
	if s.Response == nil || !plainRequest.MatchString(q.Method+" "+q.Target) || !plainHeader.MatchString(q.ContentType+q.Accept) || strings.Contains(q.Target, "..") {
		return errMalformed
	}
	body := managedFields.ReplaceAllString(q.Body, "")
	s.target, s.body, s.recorded = p.templateOf(schemaHash.ReplaceAllString(q.Target, "")), p.templateOf(body), newResponse(s.Response)
	s.object = strings.TrimSuffix(strings.TrimSuffix(q.Path(), "/status"), "/")
	if name := s.recorded.text(".metadata.name"); q.Method == http.MethodPost && name != "" {
		s.object += "/" + name
	} else if m := nameInBody.FindStringSubmatch(body); q.Method == http.MethodPost && m != nil {
		s.object += "/" + m[1]
	}
	for _, w := range word.FindAllString(q.Target+" "+body, -1) {
		p.named[w] = p.bound[w] == nil
	}
	leaves := s.recorded.leaves()
	for _, path := range slices.Sorted(maps.Keys(leaves)) {
		value, k := leaves[path], kinds[keyOf(path)]
		if path == ".metadata.name" && strings.Contains(body, "generateName") {
			k = objectName
		}
		if k == "" || !s.Response.Accepted() || strings.HasPrefix(path, ".items") || strings.HasPrefix(path, ".details") || value == "None" || word.FindString(value) != value {
			continue
		}
		earlier := p.bound[value]
		switch {
		case p.named[value] && k != resourceVersion:
		case earlier == nil, earlier.step != nil && earlier.step != s && earlier.step.object != s.object && !strings.Contains(body, value),
			k == resourceVersion && q.Writes():
			p.bind(variable{kind: k, value: value, step: s, path: path})
		}
	}
	return nil
}

// literals returns the cluster IPs and node ports that a request spells out.
func (p *plan) literals(s *step) (addresses, ports []string) {
	body := p.expand(s.body, unchanged, func(*variable) string { return " " })
	for _, m := range literalFields.FindAllStringSubmatch(body, -1) {
		for _, w := range word.FindAllString(m[2], -1) {
			if _, err := netip.ParseAddr(w); err == nil && !slices.Contains(addresses, w) {
				addresses = append(addresses, w)
			} else if strings.HasSuffix(m[1], "Port") && strings.Trim(w, "0123456789") == "" && w != "0" && !slices.Contains(ports, w) {
				ports = append(ports, w)
			}
		}
	}
	return addresses, ports
}

var literalFields = regexp.MustCompile(`(clusterIPs?|[nN]odePort)(?:/[\d-]+)?"?(?:,"value")?: ?(\[[^\]]*\]|[^,}\n]*)`)
