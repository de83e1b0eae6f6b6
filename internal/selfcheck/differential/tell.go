package differential

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/internal/util/shrink"
)

// Told is a difference between the responses of the reference and the real API server to a generated request sequence.
type Told struct {
	// Step is the index of the request in the sequence.
	Step    int
	Request Request
	// What is the part that differs, such as "code" or a field path. Reference and Real are the two servers' values.
	What, Reference, Real string
	// Tolerated is the name of the tolerance (an accepted, known difference) that covers this difference, or is empty.
	Tolerated string
}

func (d Told) String() string {
	return fmt.Sprintf("%s differs:\n  reference: %s\n  real:      %s", d.What, d.Reference, d.Real)
}

// Class returns a key that groups similar differences: the request without object names, and the part that differs.
func (d Told) Class() string {
	method, path, _ := strings.Cut(d.Request.Request, " ")
	path, _, _ = strings.Cut(path, "?")
	parts := strings.Split(strings.TrimPrefix(path, "/"), "/")
	on := slices.IndexFunc(parts, func(p string) bool { return p == "{namespace}" })
	about := strings.Join(parts[on+1:], "/")
	about = objectNamePattern.ReplaceAllString(about, "/NAME$1")
	if method == http.MethodPatch {
		method += " (" + strings.TrimSuffix(strings.TrimPrefix(d.Request.Type, "application/"), "+json") + ")"
	}
	values := ""
	if d.What == "code" || d.What == "causes" || d.What == "reason" {
		values = fmt.Sprintf(" %s / %s", d.Reference, d.Real)
	}
	return method + " " + about + ": " + dottedIndexPattern.ReplaceAllString(d.What, ".N") + bracketedIndexPattern.ReplaceAllString(values, "[N]")
}

var (
	objectNamePattern     = regexp.MustCompile(`/(?:[abc]|\{namespace\}-[abc]|\{address \d\})(/|$)`)
	dottedIndexPattern    = regexp.MustCompile(`\.\d+`)
	bracketedIndexPattern = regexp.MustCompile(`\[\d+\]`)
)

// Pair is the reference and a real API server, with the same Service CIDRs.
type Pair struct {
	Reference, Real Server
	// Requests counts the sequence steps sent to each server.
	Requests atomic.Int64
}

// Concurrent sequences run in different slots, and each slot has its own static addresses and node ports.
const (
	// Slots is the maximum number of concurrent sequences.
	Slots                  = 16
	firstStaticIPLastOctet = 16
	firstPort, portLimit   = 30000, 33000 // wider than the node port range, because a dry run may return numbers beyond it
)

// Ranges returns the Service CIDRs that both servers must have.
func Ranges() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("10.96.0.0/20"), netip.MustParsePrefix("fd00:10:96::/112")}
}

var serviceCIDRs = Ranges()

// sequenceRun is the state of one sequence on one server.
type sequenceRun struct {
	server                 Server
	slot                   int
	namespace              string
	placeholders           *strings.Replacer
	versions               map[string]string
	uids                   map[string]string
	allocatedPlaceholders  map[string]string // the placeholder for each address and port that the server allocated
	initialResourceVersion string            // the namespace's resourceVersion
	usedKindPaths          map[string]bool   // the API paths of the resource kinds that the sequence has used
}

func startSequenceRun(ctx context.Context, server Server, slot int) (*sequenceRun, error) {
	made, err := server.send(ctx, "POST /api/v1/namespaces", "", "", []byte(`{"metadata":{"generateName":"differential-"}}`))
	if err != nil {
		return nil, err
	}
	namespace, _ := valueAt(made.object, "metadata.name").(string)
	if made.code != http.StatusCreated || namespace == "" {
		return nil, fmt.Errorf("create a namespace: %d %s", made.code, made.text)
	}
	t := &sequenceRun{server: server, slot: slot, namespace: namespace, versions: map[string]string{}, uids: map[string]string{}, allocatedPlaceholders: map[string]string{}, usedKindPaths: map[string]bool{}}
	t.initialResourceVersion, _ = valueAt(made.object, "metadata.resourceVersion").(string)
	texts := []string{"{namespace}", namespace}
	for i := range addressesPerSlot {
		texts = append(texts, fmt.Sprintf("{address %d}", i), t.reservedAddress(i))
	}
	for i := range nodePortsPerSlot {
		number := strconv.Itoa(t.reservedNodePort(i))
		texts = append(texts, fmt.Sprintf(`"{port %d}"`, i), number, fmt.Sprintf(`{port %d}`, i), number)
	}
	for i := range subrangesPerSlot {
		texts = append(texts, fmt.Sprintf("{range %d}", i), t.subrange(i))
	}
	t.placeholders = strings.NewReplacer(texts...)
	return t, nil
}

func (t *sequenceRun) reservedAddress(i int) string {
	return fmt.Sprintf("10.96.0.%d", firstStaticIPLastOctet+t.slot*addressesPerSlot+i)
}

// subrange returns a part of the Service CIDR that no other slot uses.
func (t *sequenceRun) subrange(i int) string {
	return []string{fmt.Sprintf("10.96.8.%d/28", t.slot*16), fmt.Sprintf("10.96.9.%d/29", t.slot*16), fmt.Sprintf("fd00:10:96::%x/120", 0x8000+t.slot*0x100)}[i]
}

func (t *sequenceRun) reservedNodePort(i int) int { return firstPort + t.slot*nodePortsPerSlot + i }

// cleanUp deletes the sequence's objects and then its namespace, because not every server empties a deleted namespace.
func (t *sequenceRun) cleanUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
	defer cancel()
	for _, k := range resourceKinds {
		if (k.isClusterScoped() || k.weight == 0) && !t.usedKindPaths[k.path] {
			continue
		}
		path := strings.ReplaceAll(k.path, "{namespace}", t.namespace)
		for range 3 { // repeat, because finalizers may delay some deletions
			list, err := t.server.send(ctx, "GET "+path, "", "", nil)
			if err != nil {
				return err
			}
			items, _ := valueAt(list.object, "items").([]any)
			items = slices.DeleteFunc(items, func(item any) bool { return k.isClusterScoped() && !t.ownsObject(item) })
			if len(items) == 0 {
				break
			}
			for _, item := range items {
				name, _ := valueAt(item, "metadata.name").(string)
				if k.path == cidrsPath { // only the controller may remove a ServiceCIDR's finalizer
					if valueAt(item, "metadata.deletionTimestamp") == nil {
						if _, err := t.server.send(ctx, "DELETE "+path+"/"+name, "", "", nil); err != nil {
							return err
						}
					}
					continue
				}
				_, err := t.server.send(ctx, "PATCH "+path+"/"+name, mergePatch, "", []byte(`{"metadata":{"finalizers":null}}`))
				if err == nil || handlerPanicked(err) {
					_, err = t.server.send(ctx, "DELETE "+path+"/"+name+"?gracePeriodSeconds=0", "", "", nil)
				}
				if err != nil && !handlerPanicked(err) {
					return err
				}
			}
		}
	}
	_, err := t.server.send(ctx, "DELETE /api/v1/namespaces/"+t.namespace, "", "", nil)
	return err
}

// ownsObject reports whether a cluster-scoped object belongs to this sequence.
func (t *sequenceRun) ownsObject(object any) bool {
	name, _ := valueAt(object, "metadata.name").(string)
	for i := range addressesPerSlot {
		if name == t.reservedAddress(i) {
			return true
		}
	}
	return strings.HasPrefix(name, t.namespace+"-")
}

// awaitServiceCIDRs waits until the controller has processed the sequence's ServiceCIDRs, and records their new resourceVersions.
func (t *sequenceRun) awaitServiceCIDRs(ctx context.Context) error {
	err := wait.PollUntilContextTimeout(ctx, 5*time.Millisecond, 30*time.Second, true, func(ctx context.Context) (bool, error) {
		list, err := t.server.send(ctx, "GET "+cidrsPath, "", "", nil)
		if err != nil {
			return false, err
		}
		items, _ := valueAt(list.object, "items").([]any)
		for _, item := range items {
			if name, ok := valueAt(item, "metadata.name").(string); ok && t.versions[name] != "" {
				t.versions[name], _ = valueAt(item, "metadata.resourceVersion").(string)
			}
		}
		return !slices.ContainsFunc(items, func(item any) bool {
			conditions, _ := valueAt(item, "status.conditions").([]any)
			finalizers, _ := valueAt(item, "metadata.finalizers").([]any)
			return t.ownsObject(item) && valueAt(item, "metadata.deletionTimestamp") == nil && (len(conditions) == 0 || !slices.Contains(finalizers, cidrFinalizer))
		}), nil
	})
	if wait.Interrupted(err) && ctx.Err() == nil {
		return errors.New("the ServiceCIDR controller did not reconcile within 30 s")
	}
	return err
}

// cidrFinalizer is the finalizer of every ServiceCIDR. The reference implementation adds it and the conditions on creation; Kubernetes does so later.
const cidrFinalizer = "networking.k8s.io/service-cidr-finalizer"

// deletesServiceAddress reports whether a request deletes the IPAddress of a Service. Kubernetes recreates it only after a delay.
func (t *sequenceRun) deletesServiceAddress(ctx context.Context, r Request) (bool, error) {
	method, path, _ := strings.Cut(r.Request, " ")
	if method != http.MethodDelete || !strings.HasPrefix(path, ipAddressesPath+"/") {
		return false, nil
	}
	a, err := t.server.send(ctx, "GET "+t.placeholders.Replace(path), "", "", nil)
	return valueAt(a.object, "metadata.labels") != nil && strings.Contains(toJSON(valueAt(a.object, "metadata.labels")), "ipallocator.k8s.io"), err
}

// placeholderPattern matches {version NAME}, {uid NAME} and {since NAME}. An unknown NAME gets a dummy version or UID, or initialResourceVersion.
var placeholderPattern = regexp.MustCompile(`\{(version|uid|since) ([\w.:-]+)\}`)

// send fills in a request's placeholders, sends it, and returns the normalized response.
func (t *sequenceRun) send(ctx context.Context, r Request) (apiResponse, error) {
	fill := func(text string) string {
		return placeholderPattern.ReplaceAllStringFunc(t.placeholders.Replace(text), func(found string) string {
			m := placeholderPattern.FindStringSubmatch(found)
			known := t.versions
			if m[1] == "uid" {
				known = t.uids
			}
			if v := known[m[2]]; v != "" {
				return v
			}
			return map[string]string{"version": "999999999", "uid": "22222222-2222-2222-2222-222222222222", "since": t.initialResourceVersion}[m[1]]
		})
	}
	a, err := t.server.send(ctx, fill(r.Request), r.Type, r.Accept, []byte(fill(r.Body)))
	if handlerPanicked(err) {
		return apiResponse{}, nil
	}
	if err != nil {
		return a, err
	}
	method, path, _ := strings.Cut(r.Request, " ")
	for _, k := range resourceKinds {
		t.usedKindPaths[k.path] = t.usedKindPaths[k.path] || strings.HasPrefix(path, k.path)
	}
	written := method != http.MethodGet && strings.HasPrefix(path, cidrsPath)
	if name, ok := valueAt(a.object, "metadata.name").(string); ok && a.code < http.StatusBadRequest {
		if v, ok := valueAt(a.object, "metadata.resourceVersion").(string); ok && v != "" {
			t.versions[name] = v
		}
		if v, ok := valueAt(a.object, "metadata.uid").(string); ok && v != "" {
			t.uids[name] = v
		}
	}
	if written && a.code < http.StatusBadRequest {
		if err := t.awaitServiceCIDRs(ctx); err != nil {
			return a, err
		}
	}
	if a.code < http.StatusBadRequest { // the text of an error is not compared
		chosen := t.allocatedPlaceholders
		if strings.Contains(path, "dryRun=All") {
			t.allocatedPlaceholders = maps.Clone(chosen) // use a copy, so that a dry run's address gets no lasting placeholder; it may be allocated later
		}
		a.object = t.normalize(a.object)
		t.allocatedPlaceholders = chosen
		if written {
			stripControllerFields(a.object)
		}
	}
	for i := range a.warnings {
		a.warnings[i] = t.normalizeText(a.warnings[i])
	}
	return a, nil
}

// handlerPanicked reports whether the server reset the request's stream, as it does when a handler panics.
func handlerPanicked(err error) bool {
	return err != nil && strings.Contains(err.Error(), "stream error")
}

// volatileFields lists the JSON fields whose values always differ between two servers.
var volatileFields = []string{"uid", "resourceVersion", "creationTimestamp", "managedFields", "selfLink", "remainingItemCount", "continue"}

// normalize removes or replaces everything in a JSON value that may legitimately differ between servers.
func (t *sequenceRun) normalize(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for _, field := range volatileFields {
			delete(v, field)
		}
		if _, is := v["deletionTimestamp"]; is {
			v["deletionTimestamp"] = "set"
		}
		if finalizers, ok := v["finalizers"].([]any); ok && slices.Contains(finalizers, cidrFinalizer) { // sort, because the controller may add its finalizer before or after others
			slices.SortFunc(finalizers, func(a, b any) int { return cmp.Compare(a.(string), b.(string)) })
		}
		if v["type"] == "Ready" && v["lastTransitionTime"] != nil { // only the controller's condition on a ServiceCIDR has this type
			v["lastTransitionTime"] = "set"
		}
		if _, is := v["columnDefinitions"]; is { // drop a Table's column descriptions, which are free text
			for _, c := range v["columnDefinitions"].([]any) {
				delete(c.(map[string]any), "description")
			}
		}
		for _, field := range sortedKeys(v) { // sorted, because placeholders are numbered in order of appearance
			v[field] = t.normalize(v[field])
		}
	case []any:
		for i := range v {
			v[i] = t.normalize(v[i])
		}
	case string:
		return t.normalizeText(v)
	case float64:
		if int(v) >= firstPort && int(v) < portLimit {
			return t.normalizeText(strconv.Itoa(int(v)))
		}
	}
	return value
}

var (
	addressOrPortPattern = regexp.MustCompile(`10\.96\.\d+\.\d+|fd00:10:96::[0-9a-f]*|\b3[0-2]\d{3}\b`)
	agePattern           = regexp.MustCompile(`^\d+(ms|s|m)$|^<unknown>$|^<invalid>$`)
)

// stripControllerFields removes a ServiceCIDR's status and finalizer, which the controller may add before or after the response.
func stripControllerFields(object any) {
	o, _ := object.(map[string]any)
	delete(o, "status")
	metadata, _ := o["metadata"].(map[string]any)
	if finalizers, ok := metadata["finalizers"].([]any); ok {
		finalizers = slices.DeleteFunc(finalizers, func(f any) bool { return f == cidrFinalizer })
		if len(finalizers) == 0 {
			delete(metadata, "finalizers")
		} else {
			metadata["finalizers"] = finalizers
		}
	}
}

// normalizeText replaces ages, the namespace, addresses and node ports with placeholders. Allocated values are numbered in order of appearance.
func (t *sequenceRun) normalizeText(text string) string {
	if agePattern.MatchString(text) {
		return "AGE"
	}
	text = strings.ReplaceAll(text, t.namespace, "{namespace}")
	for i := range subrangesPerSlot {
		text = strings.ReplaceAll(text, t.subrange(i), fmt.Sprintf("{range %d}", i))
	}
	return addressOrPortPattern.ReplaceAllStringFunc(text, func(found string) string {
		for i := range addressesPerSlot {
			if found == t.reservedAddress(i) {
				return fmt.Sprintf("{address %d}", i)
			}
		}
		if number, err := strconv.Atoi(found); err == nil {
			if number >= portLimit {
				return found
			}
			for i := range nodePortsPerSlot {
				if number == t.reservedNodePort(i) {
					return fmt.Sprintf("{port %d}", i)
				}
			}
		} else if a, err := netip.ParseAddr(found); err != nil || !slices.ContainsFunc(serviceCIDRs, func(r netip.Prefix) bool { return r.Contains(a) }) || a == netip.MustParseAddr("fd00:10:96::5") {
			return found
		}
		if t.allocatedPlaceholders[found] == "" {
			t.allocatedPlaceholders[found] = fmt.Sprintf("{chosen %d}", len(t.allocatedPlaceholders)+1)
		}
		return t.allocatedPlaceholders[found]
	})
}

// Compare sends a sequence to both servers, up to the first difference that is not tolerated, and returns all differences
// in order. An error means that a server did not respond.
func (p *Pair) Compare(ctx context.Context, slot int, s Story) (found []Told, err error) {
	reference, err := startSequenceRun(ctx, p.Reference, slot)
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(err, reference.cleanUp(ctx)) }()
	other, err := startSequenceRun(ctx, p.Real, slot)
	if err != nil {
		return nil, fmt.Errorf("the real API server did not respond: %w", err)
	}
	defer func() {
		if ended := other.cleanUp(ctx); err == nil && ended != nil {
			err = fmt.Errorf("the real API server did not respond: %w", ended)
		}
	}()
	for i, r := range s.Steps {
		p.Requests.Add(1)
		ends, err := reference.deletesServiceAddress(ctx, r)
		if err != nil {
			return found, fmt.Errorf("request %d to the reference: %w", i+1, err)
		}
		want, err := reference.send(ctx, r)
		if err != nil {
			return found, fmt.Errorf("request %d to the reference: %w", i+1, err)
		}
		got, err := other.send(ctx, r)
		if err != nil {
			return found, fmt.Errorf("request %d: the real API server did not respond: %w", i+1, err)
		}
		for _, d := range diffResponses(want, got) {
			d.Step, d.Request = i, r
			if t := toleranceOf(&d); t != nil {
				d.Tolerated = t.Name
				ends = ends || t.Ends
			} else {
				ends = true
			}
			found = append(found, d)
		}
		if ends {
			return found, nil
		}
	}
	return found, nil
}

func diffResponses(want, got apiResponse) (found []Told) {
	differs := func(what string, want, got any) {
		found = append(found, Told{What: what, Reference: toJSON(want), Real: toJSON(got)})
	}
	if want.code != got.code {
		describeCode := func(code int) any {
			if code == 0 {
				return "no answer"
			}
			return code
		}
		differs("code", describeCode(want.code), describeCode(got.code))
		return found
	}
	if warnings, others := sortedCopy(want.warnings, nil), sortedCopy(got.warnings, nil); !slices.Equal(warnings, others) {
		differs("warnings", warnings, others)
	}
	if want.code >= http.StatusBadRequest {
		if a, b := valueAt(want.object, "reason"), valueAt(got.object, "reason"); !reflect.DeepEqual(a, b) {
			differs("reason", a, b)
		}
		a, b := slices.Compact(causesOf(want.object)), slices.Compact(causesOf(got.object))
		inBoth := func(field string) bool { return slices.Contains(a, field) && slices.Contains(b, field) }
		if a, b := slices.DeleteFunc(slices.Clone(a), inBoth), slices.DeleteFunc(slices.Clone(b), inBoth); len(a)+len(b) > 0 {
			differs("causes", a, b)
		}
		return found
	}
	for _, path := range diffPaths("", want.object, got.object) {
		differs(path, valueAt(want.object, path), valueAt(got.object, path))
	}
	return found
}

// diffPaths returns the paths at which two JSON values differ.
func diffPaths(prefix string, a, b any) (out []string) {
	if reflect.DeepEqual(a, b) {
		return nil
	}
	join := func(part string) string { return strings.TrimPrefix(prefix+"."+part, ".") }
	x, ok := a.(map[string]any)
	y, also := b.(map[string]any)
	if ok && also {
		for _, key := range sortedKeys(x) {
			out = append(out, diffPaths(join(key), x[key], y[key])...)
		}
		for _, key := range sortedKeys(y) {
			if _, known := x[key]; !known {
				out = append(out, diffPaths(join(key), nil, y[key])...)
			}
		}
		return out
	}
	l, ok := a.([]any)
	m, also := b.([]any)
	if ok && also && len(l) == len(m) {
		for i := range l {
			out = append(out, diffPaths(join(strconv.Itoa(i)), l[i], m[i])...)
		}
		return out
	}
	if prefix == "" {
		prefix = "body"
	}
	return []string{prefix}
}

// shrink returns a minimal sequence that shows a difference of the same class as d.
func (p *Pair) shrink(ctx context.Context, s Story, d Told) (Story, Told) {
	variants := func(steps []Request) [][]Request {
		return slices.Concat(shrink.Shorter(steps), shrink.Simpler(steps, simplerRequests))
	}
	steps := shrink.Minimize(s.Steps[:d.Step+1], variants, func(steps []Request) ([]Request, bool) {
		if ctx.Err() != nil {
			return nil, false
		}
		found, err := p.Compare(ctx, 0, Story{steps})
		i := slices.IndexFunc(found, func(f Told) bool { return f.Class() == d.Class() && f.Tolerated == "" })
		if err != nil || i < 0 { // a sequence that cannot be sent does not reproduce the difference
			return nil, false
		}
		d = found[i]
		return steps[:d.Step+1], true
	})
	return Story{steps}, d
}

// simplerRequests returns every variant of a request whose JSON body lacks one field or list element.
func simplerRequests(r Request) (variants []Request) {
	text := []byte(r.Body)
	decode := func() (body any) {
		_ = json.Unmarshal(text, &body) // a body that is not JSON has no variants
		return body
	}
	for _, path := range shrink.Paths(decode()) {
		r.Body = toJSON(path.Remove(decode()))
		variants = append(variants, r)
	}
	return variants
}
