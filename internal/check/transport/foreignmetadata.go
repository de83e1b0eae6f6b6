package transport

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// ForeignMetadata tracks the labels, annotations and finalizers that other writers add to a check's Services, so that they can
// be hidden from the check. A key is foreign if the check never sent it, and it either appeared after the Service was created
// or is known to come from admission control. Changes to spec and status are never hidden.
type ForeignMetadata struct {
	mu                 sync.Mutex
	sentBodies         [][]byte // the check's request bodies that contain labels, annotations or finalizers
	ownsNamespace      func(namespace string) bool
	foreignKeys        map[string]bool // the label keys, annotation keys and finalizers that other writers added
	isAddedAfterCreate map[string]bool // for each new key, whether it first appeared after its Service was created
	providerFinalizers map[string]bool // the finalizers of load balancer providers, which checks see and wait for
	HealthCheckPorts   map[types.NamespacedName]healthCheckPortState
	versions           map[types.UID][]seenVersion
	releaseTimes       map[string]time.Time // when a delayed deletion released each address and node port
	MayFill            bool                 // the check has exclusive use of the Service CIDR and node ports, and may exhaust them

	retriedWriteCount    atomic.Int64
	AnnotationBytes      atomic.Int64 // the size of the foreign annotations on the last Service seen
	StuckDeletionMessage atomic.Pointer[string]
}

// NewForeignMetadata starts with the keys that admission control is known to add.
func NewForeignMetadata(a *environment.Admission, ownsNamespace func(namespace string) bool) *ForeignMetadata {
	f := &ForeignMetadata{
		ownsNamespace: ownsNamespace, foreignKeys: map[string]bool{}, isAddedAfterCreate: map[string]bool{}, providerFinalizers: map[string]bool{testobjects.BalancerCleanup: true},
		HealthCheckPorts: map[types.NamespacedName]healthCheckPortState{}, versions: map[types.UID][]seenVersion{}, releaseTimes: map[string]time.Time{},
	}
	if a != nil {
		for _, key := range slices.Concat(a.Labels, a.Annotations, a.Finalizers) {
			f.foreignKeys[key] = true
		}
	}
	return f
}

// seenVersion maps a real resourceVersion to the one shown to the check. It holds digests of the visible and the hidden part of that Service.
type seenVersion struct {
	version, shownVersion        string
	visibleDigest, foreignDigest [sha256.Size]byte
}

// serviceState is a Service as the check sees it.
type serviceState struct {
	Metadata     metav1.ObjectMeta
	Spec, Status json.RawMessage

	version                 string            // the real resourceVersion
	foreign                 metav1.ObjectMeta // the metadata of other writers, which was removed from Metadata
	heldByForeignFinalizers bool              // the Service is being deleted, and only foreign finalizers remain
	touchedByOtherWriter    bool              // another writer has added metadata since the Service was created
}

var mayContainMetadataPattern = regexp.MustCompile(`labels|annotations|finalizers|^k8s\x00`)

func (f *ForeignMetadata) noteSentBody(body []byte) {
	if mayContainMetadataPattern.Match(body) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.sentBodies = append(f.sentBodies, bytes.ReplaceAll(body, []byte("~1"), []byte("/"))) // a JSON patch writes "/" in a key as "~1"
	}
}

func (f *ForeignMetadata) isKeySetByCheck(key string) bool {
	documented := []string{testobjects.BalancerCleanup, metav1.FinalizerOrphanDependents, metav1.FinalizerDeleteDependents}
	return slices.Contains(documented, key) || slices.ContainsFunc(f.sentBodies, func(body []byte) bool { return ContainsWord(body, key) })
}

// ownsFinalizer reports whether a check added the finalizer: either this suite defines the finalizer, or a check from another Go module has sent it.
func (f *ForeignMetadata) ownsFinalizer(name string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return testobjects.OwnFinalizer(name) || f.isKeySetByCheck(name) && !f.providerFinalizers[name] && !f.foreignKeys[name]
}

func (f *ForeignMetadata) hasForeignKeys() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.foreignKeys) > 0
}

// DescribeOtherWriters says which keys other controllers added to Services after their creation, or returns "".
func (f *ForeignMetadata) DescribeOtherWriters() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	added := slices.DeleteFunc(slices.Sorted(maps.Keys(f.isAddedAfterCreate)), func(key string) bool { return !f.isAddedAfterCreate[key] })
	if len(added) == 0 {
		return ""
	}
	return fmt.Sprintf("they added %s to Services; %d writes were repeated after a conflict with that", strings.Join(added, ", "), f.retriedWriteCount.Load())
}

// isForeign reports whether a key belongs to another writer. A key is classified once, when it is first seen.
func (f *ForeignMetadata) isForeign(s *serviceState, key string) bool {
	if f.isKeySetByCheck(key) {
		return false
	}
	if _, seen := f.isAddedAfterCreate[key]; !seen && !f.foreignKeys[key] {
		f.isAddedAfterCreate[key] = len(f.versions[s.Metadata.UID]) > 0
		if f.isAddedAfterCreate[key] {
			f.foreignKeys[key] = true
			otherWriterActive.Store(true)
		}
	}
	s.touchedByOtherWriter = s.touchedByOtherWriter || f.isAddedAfterCreate[key]
	return f.foreignKeys[key]
}

// isForeignEntry reports whether an entry of managedFields owns a foreign key and no part of the spec.
func (f *ForeignMetadata) isForeignEntry(entry metav1.ManagedFieldsEntry) bool {
	for key := range f.foreignKeys {
		if fields := MustJSON(entry.FieldsV1); ContainsWord(fields, key) && !f.isKeySetByCheck(key) && !bytes.Contains(fields, []byte(`"f:spec"`)) {
			return true
		}
	}
	return false
}

// splitForeignMetadata decodes a Service of the check and moves its foreign metadata aside. It returns nil for any other
// object. The parameter stored is false if the Service is the result of a dry run.
func (f *ForeignMetadata) splitForeignMetadata(object []byte, stored bool) *serviceState {
	var s serviceState
	if json.Unmarshal(object, &s) != nil || s.Spec == nil || !f.ownsNamespace(s.Metadata.Namespace) {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	m := &s.Metadata
	isForeign := func(key string) bool { return f.isForeign(&s, key) }
	var svcSpec corev1.ServiceSpec
	if bytes.Contains(s.Spec, []byte(corev1.ServiceTypeLoadBalancer)) {
		_ = json.Unmarshal(s.Spec, &svcSpec) // a malformed spec is left for the check's assertions to report
	}
	if stored {
		f.noteHealthCheckPort(m, &svcSpec)
	}
	m.Finalizers, s.foreign.Finalizers = partition(m.Finalizers, func(key string) bool {
		if testobjects.NeedsProvider(&svcSpec) && !f.foreignKeys[key] && !f.isKeySetByCheck(key) {
			f.providerFinalizers[key] = true
		}
		return !f.providerFinalizers[key] && isForeign(key)
	})
	s.version, s.foreign.Labels, s.foreign.Annotations = m.ResourceVersion, extractKeys(m.Labels, isForeign), extractKeys(m.Annotations, isForeign)
	m.ManagedFields, s.foreign.ManagedFields = partition(m.ManagedFields, f.isForeignEntry)
	f.AnnotationBytes.Store(0)
	for key, value := range s.foreign.Annotations {
		f.AnnotationBytes.Add(int64(len(key) + len(value)))
	}
	s.heldByForeignFinalizers = m.DeletionTimestamp != nil && len(m.Finalizers) == 0 && len(s.foreign.Finalizers) > 0
	if s.heldByForeignFinalizers {
		m.DeletionTimestamp, m.DeletionGracePeriodSeconds = nil, nil
	}
	m.ResourceVersion = f.shownVersion(&s, stored)
	if stored && !s.heldByForeignFinalizers && len(f.releaseTimes) > 0 {
		for _, held := range s.allocatedIPsAndPorts() {
			delete(f.releaseTimes, held)
		}
	}
	return &s
}

// shownVersion returns the resourceVersion to show to the check: the previous one if only foreign metadata changed, and otherwise the real one.
func (f *ForeignMetadata) shownVersion(s *serviceState, stored bool) string {
	known := f.versions[s.Metadata.UID]
	i, found := slices.BinarySearchFunc(known, s.version, func(v seenVersion, version string) int {
		return cmp.Or(len(v.version)-len(version), strings.Compare(v.version, version))
	})
	if found {
		return known[i].shownVersion
	}
	own := *s
	own.Metadata.ResourceVersion, own.Metadata.ManagedFields = "", nil
	v := seenVersion{s.version, s.version, sha256.Sum256(MustJSON(&own)), sha256.Sum256(MustJSON(&s.foreign))}
	if i > 0 && known[i-1].visibleDigest == v.visibleDigest && known[i-1].foreignDigest != v.foreignDigest {
		v.shownVersion = known[i-1].shownVersion
	}
	if stored {
		f.versions[s.Metadata.UID] = slices.Insert(known, i, v)
	}
	return v.shownVersion
}

// MustJSON marshals a value that cannot fail to marshal.
func MustJSON(value any) []byte {
	text, _ := json.Marshal(value) // the value was decoded from JSON, so it can be encoded
	return text
}

func partition[T any](all []T, take func(T) bool) (kept, taken []T) {
	for _, value := range all {
		if take(value) {
			taken = append(taken, value)
		} else {
			kept = append(kept, value)
		}
	}
	return kept, taken
}

func extractKeys(m map[string]string, take func(string) bool) map[string]string {
	taken := maps.Clone(m)
	maps.DeleteFunc(taken, func(key, _ string) bool { return !take(key) })
	maps.DeleteFunc(m, func(key, _ string) bool { return take(key) })
	return taken
}

// hide returns the JSON of the Service without its foreign metadata. If there is nothing to hide, it returns object unchanged.
func (s *serviceState) hide(object []byte) []byte {
	if s == nil || s.version == s.Metadata.ResourceVersion && len(s.foreign.Labels)+len(s.foreign.Annotations)+len(s.foreign.Finalizers) == 0 {
		return object
	}
	return editMember(object, "metadata", func([]byte) []byte { return MustJSON(&s.Metadata) })
}

// restoreForeignMetadata adds the hidden foreign metadata back to the JSON metadata of an update request.
func (s *serviceState) restoreForeignMetadata(metadata []byte) []byte {
	for name, entries := range map[string]map[string]string{"labels": s.foreign.Labels, "annotations": s.foreign.Annotations} {
		for key, value := range entries {
			metadata = editMember(metadata, name, func(m []byte) []byte { return editMember(m, key, func([]byte) []byte { return MustJSON(value) }) })
		}
	}
	appendTo := func(name string, entry any) {
		metadata = editMember(metadata, name, func(list []byte) []byte {
			var entries []json.RawMessage
			_ = json.Unmarshal(list, &entries) // a missing list counts as empty
			return MustJSON(append(entries, MustJSON(entry)))
		})
	}
	for _, entry := range s.foreign.ManagedFields {
		if bytes.Contains(metadata, []byte(`"fieldsV1"`)) { // if the update sends no managedFields entries, the server keeps or clears them all
			appendTo("managedFields", entry)
		}
	}
	return metadata
}

// hideInResponse removes foreign metadata from a JSON Service or list. It also returns the Services whose finalizers are all foreign.
func (f *ForeignMetadata) hideInResponse(text []byte, stored bool) (hidden []byte, leaving []*serviceState) {
	edited := false
	hide := func(object []byte) []byte {
		s := f.splitForeignMetadata(object, stored)
		if s != nil && len(s.Metadata.Finalizers) == 0 && len(s.foreign.Finalizers) > 0 {
			leaving = append(leaving, s)
		}
		result := s.hide(object)
		edited = edited || !bytes.Equal(result, object)
		return result
	}
	var list struct{ Items []json.RawMessage }
	if !bytes.Contains(text, []byte(`"items"`)) || json.Unmarshal(text, &list) != nil || list.Items == nil {
		hidden = hide(text)
		return hidden, leaving
	}
	for i := range list.Items {
		list.Items[i] = hide(list.Items[i])
	}
	if !edited {
		return text, nil
	}
	return editMember(text, "items", func([]byte) []byte { return MustJSON(list.Items) }), leaving
}

func (f *ForeignMetadata) hideInProtobuf(data []byte) []byte {
	codec := protobuf.NewSerializer(apiclient.Scheme(), apiclient.Scheme())
	decoded, _, _ := codec.Decode(data, nil, nil) // data that cannot be decoded is passed on unchanged, for the check to report
	svc, ok := decoded.(*corev1.Service)
	if !ok {
		return data
	}
	var edited bytes.Buffer
	if s := f.splitForeignMetadata(MustJSON(svc), true); s != nil && f.hasForeignKeys() {
		svc.ObjectMeta = s.Metadata
		if codec.Encode(svc, &edited) == nil {
			return edited.Bytes()
		}
	}
	return data
}

// hideInEvent removes foreign metadata from a watch event. It returns nil for an event that only another writer caused.
func (f *ForeignMetadata) hideInEvent(line []byte) []byte {
	var event struct {
		Type   string
		Object json.RawMessage
	}
	if json.Unmarshal(line, &event) != nil {
		return line
	}
	s := f.splitForeignMetadata(event.Object, true)
	switch {
	case s == nil:
		return line
	case event.Type == "MODIFIED" && (s.heldByForeignFinalizers || s.version != s.Metadata.ResourceVersion):
		return nil
	case event.Type == "DELETED":
		s.Metadata.ResourceVersion = s.version
	}
	return editMember(line, "object", s.hide)
}

func (s *serviceState) allocatedIPsAndPorts() []string {
	var svcSpec corev1.ServiceSpec
	_ = json.Unmarshal(s.Spec, &svcSpec) // a malformed spec is left for the check's assertions to report
	all := append(slices.Clip(svcSpec.ClusterIPs), fmt.Sprint(svcSpec.HealthCheckNodePort))
	for _, p := range svcSpec.Ports {
		all = append(all, fmt.Sprint(p.NodePort))
	}
	return slices.DeleteFunc(all, func(value string) bool { return value == "0" || value == corev1.ClusterIPNone })
}

func (f *ForeignMetadata) noteReleased(s *serviceState) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, value := range s.allocatedIPsAndPorts() {
		f.releaseTimes[value] = time.Now()
	}
}

// isReleasePending reports whether a rejection may be due to an address or port of a Service that was just deleted. kube-apiserver releases these only
// after the Service is gone, in the request that removes the last finalizer. "Range is full" counts only if the check may exhaust the range (MayFill).
func (f *ForeignMetadata) isReleasePending(request, rejection []byte) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.releaseTimes, func(_ string, at time.Time) bool { return time.Since(at) > maxReleaseDelay })
	full, taken := f.MayFill && bytes.Contains(rejection, []byte("is full")), bytes.Contains(rejection, []byte("already allocated"))
	named := strings.FieldsFunc(string(request), func(r rune) bool { return strings.ContainsRune("\", []{}\n", r) })
	for value, at := range f.releaseTimes {
		// A "range is full" error is retried for a shorter time: a check that fills a range has the server to itself, so releases are quick.
		if full && time.Since(at) < 2*maxWriterDelay || taken && (slices.Contains(named, value) || slices.Contains(named, ":"+value)) {
			return true
		}
	}
	return false
}

// healthCheckPortState records the last healthCheckNodePort of a Service, and whether an update has ever removed that port from the Service.
type healthCheckPortState struct {
	Port        int32
	PortRemoved bool
}

// noteHealthCheckPort tracks the health check node port of a stored Service. The caller holds f.mu.
func (f *ForeignMetadata) noteHealthCheckPort(m *metav1.ObjectMeta, s *corev1.ServiceSpec) {
	name := types.NamespacedName{Namespace: m.Namespace, Name: m.Name}
	if l, known := f.HealthCheckPorts[name]; known || s.HealthCheckNodePort != 0 {
		f.HealthCheckPorts[name] = healthCheckPortState{cmp.Or(s.HealthCheckNodePort, l.Port), l.PortRemoved || s.HealthCheckNodePort == 0}
	}
}

// ContainsWord reports whether text has the word, and not as a part of a longer one.
func ContainsWord(text []byte, word string) bool {
	for rest := text; ; {
		i := bytes.Index(rest, []byte(word))
		if i < 0 {
			return false
		}
		before, after := i == 0 || !isLetter(rest[i-1]), i+len(word) == len(rest) || !isLetter(rest[i+len(word)])
		if before && after {
			return true
		}
		rest = rest[i+len(word):]
	}
}

func isLetter(b byte) bool { return b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z' }

// RemovedHealthCheckPorts returns the last health check node port of each Service in the namespace from which an update has removed it.
func (f *ForeignMetadata) RemovedHealthCheckPorts(namespace string) map[string]int32 {
	f.mu.Lock()
	defer f.mu.Unlock()
	ports := map[string]int32{}
	for name, state := range f.HealthCheckPorts {
		if name.Namespace == namespace && state.PortRemoved {
			ports[name.Name] = state.Port
		}
	}
	return ports
}
