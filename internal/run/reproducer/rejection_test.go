package reproducer

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/result/transcript"
)

func TestEachTimestampHasItsOwnVariable(t *testing.T) {
	const times = `"creationTimestamp":"2026-01-01T00:00:00Z","deletionTimestamp":"2026-01-01T00:00:00Z"`
	object := func(name, metadata, ip string) string {
		return fmt.Sprintf(`{"metadata":{"name":%q,%s,"finalizers":["example.com/hold"]},"spec":{"clusterIP":%q,"ports":[{"port":80}]}}`, name, metadata, ip)
	}
	var steps []transcript.Step
	for i, name := range []string{"a", "b"} {
		ip := fmt.Sprint("10.96.7.", i+1)
		steps = append(steps,
			requestStep("POST", servicesPath, object(name, `"labels":{}`, ""), 201, object(name, `"creationTimestamp":"2026-01-01T00:00:00Z"`, ip)),
			requestStep("DELETE", servicesPath+"/"+name, "", 200, object(name, times, ip)))
	}
	update := object("a", times+`,"deletionGracePeriodSeconds":0`, "None")
	steps = append(steps, expectRejection(requestStep("PUT", servicesPath+"/a", update, 200, update)))
	p, err := planFor(t.Context(), newTranscript("10.96.0.0/16", "", steps...), "", "")
	if err != nil {
		t.Fatal(err)
	}
	main := p.mainFunctions()
	for _, text := range []string{
		"services/a\"\n  is_accepted || setup_failed\n  capture time2 .metadata.deletionTimestamp", `"deletionTimestamp":"'"$time2"'"`, "check_reason 422 clusterIP\n",
	} {
		if !strings.Contains(main, text) {
			t.Errorf("there is no %q in\n%s", text, main)
		}
	}
}

func TestARejectedSetUpGivesNoScript(t *testing.T) {
	create := func(port string) transcript.Step {
		return requestStep("POST", servicesPath, `{"metadata":{"name":"a"},"spec":{"ports":[{"name":"`+port+`","port":80}]}}`, 201, `{"metadata":{"name":"a"}}`)
	}
	update := requestStep("PATCH", servicesPath+"/a", `{"spec":{"clusterIP":"None"}}`, 200, `{"spec":{"clusterIP":"None"}}`)
	for reason, all := range map[string][][]transcript.Step{
		"redacted": {{create("REDACTED")}, {expectRejection(create("REDACTED"))}, {create("REDACTED"), update}},
		"set-up":   {{create("a_b"), update}, {create("a_b"), expectRejection(update)}},
	} {
		for _, steps := range all {
			_, err := planFor(t.Context(), newTranscript("10.96.0.0/16", "", steps...), "spec.clusterIP of Service a", "")
			if none, ok := errors.AsType[*NoScriptError](err); !ok || !strings.Contains(none.Reason, reason) {
				t.Errorf("want a reason with %q, got %v", reason, err)
			}
		}
	}
}

func TestARejectionForAnotherReasonIsInconclusive(t *testing.T) {
	functions, _, _ := strings.Cut(shellLibrary, "\nset -uf\n")
	r := &rejection{code: 422, keys: []string{"clusterIP", "label"}}
	for _, c := range []struct {
		code      int
		fields    string
		explained bool
	}{
		{200, "", true}, {422, "", true}, {400, "", true}, {404, "", false}, {409, "", false},
		{422, "spec.clusterIPs[0]", true}, {422, "metadata.name spec.ClusterIP", true}, {422, "metadata.labels[example.com/a]", true},
		{422, "metadata.deletionTimestamp", false}, {422, "spec.ports[0].name spec.type", false},
	} {
		var causes []string
		for field := range strings.FieldsSeq(c.fields) {
			causes = append(causes, fmt.Sprintf(`{"field":%q}`, field))
		}
		answer := newResponse(&transcript.Response{Code: c.code, Body: `{"details":{"causes":[` + strings.Join(causes, ",") + `]}}`})
		script := fmt.Sprintf("%s\nset -uf; field() { echo '%s'; }; status=%d body=; %s", functions, c.fields, c.code, r.command())
		got := runBash(t, "-c", `bash -c "$0" >/dev/null; printf %s $?`, script)
		if want := map[bool]string{true: "0", false: "2"}[c.explained]; got != want || r.explains(answer) != c.explained {
			t.Errorf("%+v: the script exits %s, and the plan says %t", c, got, r.explains(answer))
		}
	}
}
