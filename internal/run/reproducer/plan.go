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

// plan is the transcript of a failed check, prepared for a script: values that differ between runs are replaced by variables.
type plan struct {
	*transcript.Transcript
	facts     bug.Facts // structured description of the failure
	cidrs     []netip.Prefix
	nodePorts spec.PortRange
	steps     []*step
	variables []*variable
	// variableByValue maps each recorded value to its variable. isLiteral is true for values that the check itself put in a request.
	variableByValue map[string]*variable
	isLiteral       map[string]bool
	// timestamps has the variable for each timestamp of an object. Their values do not identify them, because many fall in the same second.
	timestamps         map[objectField]*variable
	clusterRequirement transcript.Needs

	policy Policy
}

// objectField is a field in the metadata of the object with this API path.
type objectField struct{ objectPath, name string }

// step is a step of the transcript, with its templates and expectations for the script.
type step struct {
	transcript.Step
	target, body     template
	recordedResponse *response
	// objectPath is the API path of the object that the request is about, such as "/api/v1/namespaces/a/services/b".
	objectPath string

	// expectedConditions must all hold for a correct response or, if anyConditionSuffices is true, at least one must. Their values are templates.
	expectedConditions    []transcript.Condition
	anyConditionSuffices  bool
	referenceValueComment string
	// bands lists the ranges in which a correct server allocates the response's addresses and node ports.
	bands []band
	// mayDiverge is true if a correct server may accept a request that was rejected in the recording, or the reverse. If it does, the script passes at once.
	mayDiverge bool
	// rejection is how a correct server rejects a request that was accepted in the recording, or nil.
	rejection *rejection

	// probe is the step's probe, if any. The fields host and port are its destination.
	probe      *transcript.Probe
	host, port template
}

// variable is a value that the cluster chooses, such as a cluster IP. The script holds it in a shell variable.
type variable struct {
	id    int
	kind  valueKind
	value string // the value in the recorded run
	// step and path locate the value in a response or a pod. For a node's name, zone or address, node is set instead of step.
	// The address of the external client has neither.
	step *step
	node string
	path string
}

// valueKind classifies a variable. It is also the prefix of the variable's name in the script.
type valueKind string

const (
	address         valueKind = "ip"
	nodePort        valueKind = "node_port"
	resourceVersion valueKind = "version"
	uid             valueKind = "uid"
	timestamp       valueKind = "time"
	objectName      valueKind = "name"
	continueToken   valueKind = "token"
	nodeName        valueKind = "node"
	zoneName        valueKind = "zone"
	namespace       valueKind = "ns"
)

var kindByField = map[string]valueKind{
	"clusterIP": address, "clusterIPs": address, "nodePort": nodePort, "healthCheckNodePort": nodePort, "resourceVersion": resourceVersion,
	"uid": uid, "creationTimestamp": timestamp, "deletionTimestamp": timestamp, "continue": continueToken,
}

// lastKeyPattern matches the last key of a JSONPath.
var lastKeyPattern = regexp.MustCompile(`((?:\\\.|[^.\[])+)(?:\[[\d*]+\])*$`)

func lastKeyOf(path string) string {
	if m := lastKeyPattern.FindStringSubmatch(path); m != nil {
		return m[1]
	}
	return ""
}

// template is text with placeholders for variables. Each placeholder is a variable's id between two NUL characters.
type template string

func (v *variable) placeholder() template { return template(fmt.Sprintf("\x00%d\x00", v.id)) }

// expand renders t. The first callback converts the text between placeholders, and the second converts each placeholder's variable.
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

func identity(s string) string { return s }

func (p *plan) variablesIn(s *step) (used []*variable) {
	all := s.target + s.body + s.host + s.port
	for _, c := range s.expectedConditions {
		all += template(c.Value)
	}
	p.expand(all, identity, func(v *variable) string {
		used = append(used, v)
		return ""
	})
	return used
}

func (p *plan) addVariable(v variable) *variable {
	v.id = len(p.variables)
	p.variables = append(p.variables, &v)
	p.variableByValue[v.value] = &v
	return &v
}

// valuePattern matches a value in a request, such as an address, a number or a name. A percent-encoded character is a separate match.
var valuePattern = regexp.MustCompile(`%[0-9A-F]{2}|[0-9A-Za-z](?:[0-9A-Za-z:._-]*[0-9A-Za-z_-])?`)

// resourceVersionKeyPattern matches the key in front of a resourceVersion. Only that key distinguishes the value from other numbers.
var resourceVersionKeyPattern = regexp.MustCompile(`resourceVersion(?:=|"?: ?"?|","value":")$`)

// templateOf turns text into a template, by replacing the recorded value of each known variable with that variable's placeholder.
func (p *plan) templateOf(text string) template {
	text = strings.ReplaceAll(text, "\x00", "")
	var b strings.Builder
	end := 0
	for _, at := range valuePattern.FindAllStringIndex(text, -1) {
		w := text[at[0]:at[1]]
		b.WriteString(text[end:at[0]])
		end = at[1]
		if v := p.variableByValue[w]; v != nil && (v.kind != resourceVersion || resourceVersionKeyPattern.MatchString(text[max(0, at[0]-32):at[0]])) {
			b.WriteString(string(v.placeholder()))
			continue
		}
		for _, name := range p.Namespaces { // a namespace can also be part of a longer name, such as a DNS name
			if before, after, found := strings.Cut(w, name); found && (after == "" || after[0] == '-' || after[0] == '.') {
				w = before + string(p.variableByValue[name].placeholder()) + after
				break
			}
		}
		b.WriteString(w)
	}
	return template(b.String() + text[end:])
}

var (
	dnsNamePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]*$`)
	// requestLinePattern matches a method and a target that fit into an HTTP request line, and headerValuePattern a header's value.
	requestLinePattern = regexp.MustCompile(`^(GET|POST|PUT|PATCH|DELETE) /[!-~]*$`)
	headerValuePattern = regexp.MustCompile(`^[ -~]*$`)
	// managedFieldsPattern matches an object's metadata.managedFields. A script can omit it, because the server then keeps the stored value.
	managedFieldsPattern = regexp.MustCompile(`,"managedFields":\[\{"manager":.*?\}(?:,"subresource":"status")?\}\]`)
	schemaHashPattern    = regexp.MustCompile(`\?hash=\w*$`)
	metadataNamePattern  = regexp.MustCompile(`"metadata":\{"name":"([^"]*)"`)
)

// newPlan builds a plan from a transcript, which is untrusted input.
func newPlan(t *transcript.Transcript) (*plan, error) {
	p := &plan{Transcript: t, variableByValue: map[string]*variable{}, isLiteral: map[string]bool{}, clusterRequirement: t.Needs}
	p.timestamps = map[objectField]*variable{}
	var err error
	if p.cidrs, err = spec.ParseServiceCIDRs(strings.Join(t.ServiceCIDRs, ",")); err != nil {
		return nil, noScriptErrorf("the Service CIDR of the cluster is unknown; run the check with --service-cidr")
	}
	if p.nodePorts, err = spec.ParsePortRange(t.NodePorts); err != nil || len(t.Namespaces) == 0 {
		return nil, errMalformed
	}
	for _, name := range t.Namespaces {
		if !strings.HasPrefix(name, "conformance-") || !dnsNamePattern.MatchString(name) {
			return nil, errMalformed
		}
		p.addVariable(variable{kind: namespace, value: name})
	}
	p.addNodeVariables()
	for _, recorded := range t.Steps {
		s := &step{Step: recorded}
		switch {
		case s.Request != nil:
			err = p.templatizeRequest(s)
		case s.Pod != nil:
			err = p.validatePodAndAddVariables(s)
		case len(s.Probes) > 0:
			err = p.templatizeProbe(s)
		}
		if err != nil {
			return nil, err
		}
		p.steps = append(p.steps, s)
	}
	return p, nil
}

var errMalformed = noScriptErrorf("the transcript in the report is malformed")

func (p *plan) templatizeRequest(s *step) error {
	q := s.Request
	if s.Response == nil || !requestLinePattern.MatchString(q.Method+" "+q.Target) || !headerValuePattern.MatchString(q.ContentType+q.Accept) || strings.Contains(q.Target, "..") {
		return errMalformed
	}
	body := managedFieldsPattern.ReplaceAllString(q.Body, "")
	s.objectPath = strings.TrimSuffix(strings.TrimSuffix(q.Path(), "/status"), "/")
	s.target, s.body = p.templateOf(schemaHashPattern.ReplaceAllString(q.Target, "")), p.templateOfBody(body, s.objectPath)
	s.recordedResponse = newResponse(s.Response)
	if name := s.recordedResponse.textOf(".metadata.name"); q.Method == http.MethodPost && name != "" {
		s.objectPath += "/" + name
	} else if m := metadataNamePattern.FindStringSubmatch(body); q.Method == http.MethodPost && m != nil {
		s.objectPath += "/" + m[1]
	}
	for _, w := range valuePattern.FindAllString(q.Target+" "+body, -1) {
		p.isLiteral[w] = p.variableByValue[w] == nil
	}
	leaves := s.recordedResponse.leafValues()
	for _, path := range slices.Sorted(maps.Keys(leaves)) {
		value, k := leaves[path], kindByField[lastKeyOf(path)]
		if path == ".metadata.name" && strings.Contains(body, "generateName") {
			k = objectName
		}
		if k == "" || !s.Response.Accepted() || strings.HasPrefix(path, ".items") || strings.HasPrefix(path, ".details") || value == "None" || valuePattern.FindString(value) != value {
			continue
		}
		earlier := p.variableByValue[value]
		switch {
		case p.isLiteral[value] && k != resourceVersion:
		case earlier == nil, earlier.step != nil && earlier.step != s && earlier.step.objectPath != s.objectPath && !strings.Contains(body, value),
			k == resourceVersion && q.Writes():
			p.addVariable(variable{kind: k, value: value, step: s, path: path})
		}
		if k == timestamp && path == ".metadata."+lastKeyOf(path) && !p.isLiteral[value] {
			p.noteTimestamp(s, path, value)
		}
	}
	return nil
}

// noteTimestamp gives a timestamp in the response to s a variable of its own, unless the object has had it before.
func (p *plan) noteTimestamp(s *step, path, value string) {
	field, v := objectField{s.objectPath, lastKeyOf(path)}, p.variableByValue[value]
	if s.Response.Code == http.StatusCreated { // an earlier object may have had this name
		delete(p.timestamps, objectField{s.objectPath, "deletionTimestamp"})
	} else if earlier := p.timestamps[field]; earlier != nil && earlier.value == value || strings.Contains(s.Request.Target, "dryRun=") {
		return
	}
	if v.step != s || v.path != path {
		v = &variable{id: len(p.variables), kind: timestamp, value: value, step: s, path: path}
		p.variables = append(p.variables, v)
	}
	p.timestamps[field] = v
}

var timestampFieldPattern = regexp.MustCompile(`"((?:creation|deletion)Timestamp)":"([^"]*)"`)

// templateOfBody is templateOf for the body of a request to an object, whose own timestamps it tells apart.
func (p *plan) templateOfBody(body, objectPath string) (t template) {
	end := 0
	for _, m := range timestampFieldPattern.FindAllStringSubmatchIndex(body, -1) {
		if v := p.timestamps[objectField{objectPath, body[m[2]:m[3]]}]; v != nil && v.value == body[m[4]:m[5]] {
			t, end = t+p.templateOf(body[end:m[4]])+v.placeholder(), m[5]
		}
	}
	return t + p.templateOf(body[end:])
}

// literalAddressesAndPorts returns the cluster IPs and node ports that the request of s contains as literals, not as variables.
func (p *plan) literalAddressesAndPorts(s *step) (addresses, ports []string) {
	body := p.expand(s.body, identity, func(*variable) string { return " " })
	for _, m := range allocatedFieldPattern.FindAllStringSubmatch(body, -1) {
		for _, w := range valuePattern.FindAllString(m[2], -1) {
			if _, err := netip.ParseAddr(w); err == nil && !slices.Contains(addresses, w) {
				addresses = append(addresses, w)
			} else if strings.HasSuffix(m[1], "Port") && strings.Trim(w, "0123456789") == "" && w != "0" && !slices.Contains(ports, w) {
				ports = append(ports, w)
			}
		}
	}
	return addresses, ports
}

var allocatedFieldPattern = regexp.MustCompile(`(clusterIPs?|[nN]odePort)(?:/[\d-]+)?"?(?:,"value")?: ?(\[[^\]]*\]|[^,}\n]*)`)
