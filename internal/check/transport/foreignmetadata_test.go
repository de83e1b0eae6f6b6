package transport

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

func storedServiceJSON(version, metadata, spec string) []byte {
	return fmt.Appendf(nil, `{"metadata":{"namespace":"conformance-a","uid":"1","resourceVersion":%q%s},"spec":{%s}}`, version, metadata, spec)
}

const otherWriterMetadataJSON = `,"annotations":{"theirs":"1"},"managedFields":[{"manager":"other","fieldsV1":{"f:metadata":{"f:annotations":{".":{},"f:theirs":{}}}}}]`

func TestOnlyForeignMetadataIsHidden(t *testing.T) {
	defer otherWriterActive.Store(false)
	for name, c := range map[string]struct {
		sent, metadata, spec string
		hidden               bool
	}{
		"a controller's annotation":            {metadata: otherWriterMetadataJSON, hidden: true},
		"what admission adds":                  {metadata: `,"labels":{"team":"a"},"finalizers":["guard"]`, hidden: true},
		"an annotation that the check sent":    {sent: `{"annotations":{"theirs":"1"}}`, metadata: otherWriterMetadataJSON},
		"a finalizer of garbage collection":    {metadata: `,"finalizers":["orphan"]`},
		"a new version without a change":       {},
		"a change of spec beside the metadata": {metadata: otherWriterMetadataJSON, spec: `"type":"NodePort"`},
		"the finalizer of load balancers":      {metadata: `,"finalizers":["` + testobjects.BalancerCleanup + `"]`},
	} {
		f := NewForeignMetadata(&environment.Admission{Labels: []string{"team"}, Finalizers: []string{"guard", testobjects.BalancerCleanup}}, ownsEveryNamespace)
		f.noteSentBody([]byte(c.sent))
		first, _ := f.hideInResponse(storedServiceJSON("9", "", ""), true)
		next := storedServiceJSON("10", c.metadata, c.spec)
		event := f.hideInEvent(fmt.Appendf(nil, `{"type":"MODIFIED","object":%s}`, next))
		if shown, _ := f.hideInResponse(next, true); bytes.Equal(shown, first) != c.hidden || (event == nil) != c.hidden {
			t.Errorf("%s: the check sees %s, and the event %s", name, shown, event)
		}
	}
}

func ownsEveryNamespace(string) bool { return true }

func TestALabelThatTheServerMakesUpStaysVisible(t *testing.T) {
	f := NewForeignMetadata(nil, ownsEveryNamespace)
	for _, version := range []string{"1", "2"} {
		if shown, _ := f.hideInResponse(storedServiceJSON(version, `,"labels":{"alien":"1"}`, ""), true); !bytes.Contains(shown, []byte("alien")) {
			t.Errorf("the check sees %s", shown)
		}
	}
}

func FuzzForeignMetadata(f *testing.F) {
	f.Add(storedServiceJSON("1", otherWriterMetadataJSON, ""))
	f.Add([]byte(`{"items":[null,{}]}`))
	f.Fuzz(func(t *testing.T, response []byte) {
		defer otherWriterActive.Store(false)
		if hidden, _ := NewForeignMetadata(nil, ownsEveryNamespace).hideInResponse(response, true); json.Valid(hidden) != json.Valid(response) {
			t.Errorf("%q became %q", response, hidden)
		}
	})
}

func TestADelayedReleaseExplainsAFullRangeOnlyInACheckThatFillsIt(t *testing.T) {
	for _, mayFill := range []bool{false, true} {
		f := NewForeignMetadata(nil, ownsEveryNamespace)
		f.MayFill, f.releaseTimes["10.96.1.1"] = mayFill, time.Now().Add(time.Hour) // a future time, so that the release counts as recent however slow the test is
		if retried := f.isReleasePending([]byte(`{}`), []byte("failed to allocate a serviceIP: range is full")); retried != mayFill {
			t.Errorf("may fill the range: %t, retried: %t", mayFill, retried)
		}
	}
}
