package check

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

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// foreignMetadata separates the labels, annotations and finalizers of other writers from those of a check. A key is foreign if the
// check never sent it, and it either appears after the Service was created or is known to come from admission control. Whatever
// happens to spec and status stays visible.
type foreignMetadata struct {
	mu        sync.Mutex
	sent      [][]byte // the check's request bodies that contain labels, annotations or finalizers
	owns      func(namespace string) bool
	keys      map[string]bool // the foreign keys
	late      map[string]bool // for each key that admission control does not explain, whether it appeared after the creation
	providers map[string]bool // the finalizers of load balancer providers, which checks see and wait for
	listeners map[types.NamespacedName]healthListener
	versions  map[types.UID][]seenVersion
	released  map[string]time.Time // when a delayed deletion released each address and node port
	mayFill   bool                 // the check has the ranges to itself, and may exhaust one

	repeated        atomic.Int64
	annotationBytes atomic.Int64 // the size of the foreign annotations on the last Service seen
	stuck           atomic.Pointer[string]
}

func newForeignMetadata(a *candidate.Admission, owns func(namespace string) bool) *foreignMetadata {
	f := &foreignMetadata{
		owns: owns, keys: map[string]bool{}, late: map[string]bool{}, providers: map[string]bool{candidate.BalancerCleanup: true},
		listeners: map[types.NamespacedName]healthListener{}, versions: map[types.UID][]seenVersion{}, released: map[string]time.Time{},
	}
	if a != nil {
		for _, key := range slices.Concat(a.Labels, a.Annotations, a.Finalizers) {
			f.keys[key] = true
		}
	}
	return f
}

// seenVersion has a real resourceVersion, the version shown to the check in its place, and digests of the own and foreign parts.
type seenVersion struct {
	version, shown string
	own, foreign   [sha256.Size]byte
}

// serviceState is a Service as the check sees it.
type serviceState struct {
	Metadata     metav1.ObjectMeta
	Spec, Status json.RawMessage

	version string            // the real resourceVersion
	foreign metav1.ObjectMeta // what was taken out of Metadata
	leaving bool              // only foreign finalizers keep it
	handled bool              // a controller has written to it
}

var hasMetadata = regexp.MustCompile(`labels|annotations|finalizers|^k8s\x00`)

func (f *foreignMetadata) noteSent(body []byte) {
	if hasMetadata.Match(body) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.sent = append(f.sent, bytes.ReplaceAll(body, []byte("~1"), []byte("/"))) // as a JSON pointer escapes it
	}
}

func (f *foreignMetadata) isOwn(key string) bool {
	documented := []string{candidate.BalancerCleanup, metav1.FinalizerOrphanDependents, metav1.FinalizerDeleteDependents}
	return slices.Contains(documented, key) || slices.ContainsFunc(f.sent, func(body []byte) bool { return containsWord(body, key) })
}

// ownsFinalizer also knows the finalizers of checks that use the framework as a library.
func (f *foreignMetadata) ownsFinalizer(name string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return candidate.OwnFinalizer(name) || f.isOwn(name) && !f.providers[name] && !f.keys[name]
}

func (f *foreignMetadata) found() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.keys) > 0
}

func (f *foreignMetadata) summary() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	added := slices.DeleteFunc(slices.Sorted(maps.Keys(f.late)), func(key string) bool { return !f.late[key] })
	if len(added) == 0 {
		return ""
	}
	return fmt.Sprintf("they added %s to Services; %d writes were repeated after a conflict with that", strings.Join(added, ", "), f.repeated.Load())
}

// isForeign reports whether a key belongs to another writer. It classifies a key when it first sees it.
func (f *foreignMetadata) isForeign(s *serviceState, key string) bool {
	if f.isOwn(key) {
		return false
	}
	if _, seen := f.late[key]; !seen && !f.keys[key] {
		f.late[key] = len(f.versions[s.Metadata.UID]) > 0
		if f.late[key] {
			f.keys[key] = true
			otherWriterActive.Store(true)
		}
	}
	s.handled = s.handled || f.late[key]
	return f.keys[key]
}

// isForeignEntry reports whether an entry of managedFields owns a foreign key and no part of the spec.
func (f *foreignMetadata) isForeignEntry(entry metav1.ManagedFieldsEntry) bool {
	for key := range f.keys {
		if fields := mustJSON(entry.FieldsV1); containsWord(fields, key) && !f.isOwn(key) && !bytes.Contains(fields, []byte(`"f:spec"`)) {
			return true
		}
	}
	return false
}

// split separates a Service of the check from its foreign metadata. It returns nil for any other object. stored is false for a dry run.
func (f *foreignMetadata) split(object []byte, stored bool) *serviceState {
	var s serviceState
	if json.Unmarshal(object, &s) != nil || s.Spec == nil || !f.owns(s.Metadata.Namespace) {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	m := &s.Metadata
	isForeign := func(key string) bool { return f.isForeign(&s, key) }
	var svcSpec corev1.ServiceSpec
	if bytes.Contains(s.Spec, []byte(corev1.ServiceTypeLoadBalancer)) {
		_ = json.Unmarshal(s.Spec, &svcSpec) // reporting a malformed spec is up to the check
	}
	if stored {
		f.noteHealthCheck(m, &svcSpec)
	}
	m.Finalizers, s.foreign.Finalizers = partition(m.Finalizers, func(key string) bool {
		if candidate.NeedsProvider(&svcSpec) && !f.keys[key] && !f.isOwn(key) {
			f.providers[key] = true
		}
		return !f.providers[key] && isForeign(key)
	})
	s.version, s.foreign.Labels, s.foreign.Annotations = m.ResourceVersion, takeKeys(m.Labels, isForeign), takeKeys(m.Annotations, isForeign)
	m.ManagedFields, s.foreign.ManagedFields = partition(m.ManagedFields, f.isForeignEntry)
	f.annotationBytes.Store(0)
	for key, value := range s.foreign.Annotations {
		f.annotationBytes.Add(int64(len(key) + len(value)))
	}
	s.leaving = m.DeletionTimestamp != nil && len(m.Finalizers) == 0 && len(s.foreign.Finalizers) > 0
	if s.leaving {
		m.DeletionTimestamp, m.DeletionGracePeriodSeconds = nil, nil
	}
	m.ResourceVersion = f.shownVersion(&s, stored)
	if stored && !s.leaving && len(f.released) > 0 {
		for _, held := range s.allocations() {
			delete(f.released, held)
		}
	}
	return &s
}

// shownVersion keeps the previous resourceVersion if only foreign metadata has changed. A new version without any change stays visible.
func (f *foreignMetadata) shownVersion(s *serviceState, stored bool) string {
	known := f.versions[s.Metadata.UID]
	i, found := slices.BinarySearchFunc(known, s.version, func(v seenVersion, version string) int {
		return cmp.Or(len(v.version)-len(version), strings.Compare(v.version, version))
	})
	if found {
		return known[i].shown
	}
	own := *s
	own.Metadata.ResourceVersion, own.Metadata.ManagedFields = "", nil
	v := seenVersion{s.version, s.version, sha256.Sum256(mustJSON(&own)), sha256.Sum256(mustJSON(&s.foreign))}
	if i > 0 && known[i-1].own == v.own && known[i-1].foreign != v.foreign {
		v.shown = known[i-1].shown
	}
	if stored {
		f.versions[s.Metadata.UID] = slices.Insert(known, i, v)
	}
	return v.shown
}

func mustJSON(value any) []byte {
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

func takeKeys(m map[string]string, take func(string) bool) map[string]string {
	taken := maps.Clone(m)
	maps.DeleteFunc(taken, func(key, _ string) bool { return !take(key) })
	maps.DeleteFunc(m, func(key, _ string) bool { return take(key) })
	return taken
}

// hide returns the Service with the metadata that the check sees. One that nobody else has touched keeps its bytes.
func (s *serviceState) hide(object []byte) []byte {
	if s == nil || s.version == s.Metadata.ResourceVersion && len(s.foreign.Labels)+len(s.foreign.Annotations)+len(s.foreign.Finalizers) == 0 {
		return object
	}
	return editMember(object, "metadata", func([]byte) []byte { return mustJSON(&s.Metadata) })
}

// restore adds the foreign metadata to that of an update.
func (s *serviceState) restore(metadata []byte) []byte {
	for name, entries := range map[string]map[string]string{"labels": s.foreign.Labels, "annotations": s.foreign.Annotations} {
		for key, value := range entries {
			metadata = editMember(metadata, name, func(m []byte) []byte { return editMember(m, key, func([]byte) []byte { return mustJSON(value) }) })
		}
	}
	appendTo := func(name string, entry any) {
		metadata = editMember(metadata, name, func(list []byte) []byte {
			var entries []json.RawMessage
			_ = json.Unmarshal(list, &entries) // it may be absent
			return mustJSON(append(entries, mustJSON(entry)))
		})
	}
	for _, entry := range s.foreign.ManagedFields {
		if bytes.Contains(metadata, []byte(`"fieldsV1"`)) { // otherwise the server keeps or clears all entries
			appendTo("managedFields", entry)
		}
	}
	return metadata
}

// hideInResponse edits a Service or a list, and also returns the Services that have only foreign finalizers.
func (f *foreignMetadata) hideInResponse(text []byte, stored bool) (hidden []byte, leaving []*serviceState) {
	edited := false
	hide := func(object []byte) []byte {
		s := f.split(object, stored)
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
	return editMember(text, "items", func([]byte) []byte { return mustJSON(list.Items) }), leaving
}

func (f *foreignMetadata) hideInProtobuf(data []byte) []byte {
	codec := protobuf.NewSerializer(apiclient.Scheme(), apiclient.Scheme())
	decoded, _, _ := codec.Decode(data, nil, nil) // the check reports what cannot be decoded
	svc, ok := decoded.(*corev1.Service)
	if !ok {
		return data
	}
	var edited bytes.Buffer
	if s := f.split(mustJSON(svc), true); s != nil && f.found() {
		svc.ObjectMeta = s.Metadata
		if codec.Encode(svc, &edited) == nil {
			return edited.Bytes()
		}
	}
	return data
}

// hideInEvent drops the events that only another writer has caused.
func (f *foreignMetadata) hideInEvent(line []byte) []byte {
	var event struct {
		Type   string
		Object json.RawMessage
	}
	if json.Unmarshal(line, &event) != nil {
		return line
	}
	s := f.split(event.Object, true)
	switch {
	case s == nil:
		return line
	case event.Type == "MODIFIED" && (s.leaving || s.version != s.Metadata.ResourceVersion):
		return nil
	case event.Type == "DELETED":
		s.Metadata.ResourceVersion = s.version
	}
	return editMember(line, "object", s.hide)
}

func (s *serviceState) allocations() []string {
	var svcSpec corev1.ServiceSpec
	_ = json.Unmarshal(s.Spec, &svcSpec) // reporting a malformed spec is up to the check
	all := append(slices.Clip(svcSpec.ClusterIPs), fmt.Sprint(svcSpec.HealthCheckNodePort))
	for _, p := range svcSpec.Ports {
		all = append(all, fmt.Sprint(p.NodePort))
	}
	return slices.DeleteFunc(all, func(value string) bool { return value == "0" || value == corev1.ClusterIPNone })
}

func (f *foreignMetadata) noteReleased(s *serviceState) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, value := range s.allocations() {
		f.released[value] = time.Now()
	}
}

// stillHeld reports whether a rejection may be due to an address or port of a Service that was just deleted. kube-apiserver releases
// these in the request that removes the last finalizer, after the Service is gone. This explains a full range only if mayFill is set.
func (f *foreignMetadata) stillHeld(request, rejection []byte) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.released, func(_ string, at time.Time) bool { return time.Since(at) > releaseLag })
	full, taken := f.mayFill && bytes.Contains(rejection, []byte("is full")), bytes.Contains(rejection, []byte("already allocated"))
	named := strings.FieldsFunc(string(request), func(r rune) bool { return strings.ContainsRune("\", []{}\n", r) })
	for value, at := range f.released {
		// A check that fills a range is alone, so the server is not busy.
		if full && time.Since(at) < 2*writerLag || taken && (slices.Contains(named, value) || slices.Contains(named, ":"+value)) {
			return true
		}
	}
	return false
}
