package transport

import (
	"encoding/json"
	"testing"
)

var teamLabelTransport = Labeling{Labels: map[string]string{"team": "net"}}

func TestRequiredLabelsAreAddedAndNothingElseChanges(t *testing.T) {
	for sent, want := range map[string]string{
		`{"metadata":{"name":"a"},"spec":1,"spec":2}`: `{"metadata":{"name":"a","labels":{"team":"net"}},"spec":1,"spec":2}`,
		`{"metadata": {"labels": {"a": "b"} }}`:       `{"metadata": {"labels": {"a": "b","team":"net"} }}`,
		`{"metadata":{"labels":{"team":"own"}}}`:      `{"metadata":{"labels":{"team":"own"}}}`,
		`{"metadata":{"labels":null}}`:                `{"metadata":{"labels":{"team":"net"}}}`,
		`{"spec":{"metadata":{}}}`:                    `{"spec":{"metadata":{}},"metadata":{"labels":{"team":"net"}}}`,
		`{"metadata":{"labels":["wrong type"]}}`:      `{"metadata":{"labels":["wrong type"]}}`,
		`[]`:                                          `[]`,
	} {
		if got := string(teamLabelTransport.addToJSON([]byte(sent))); got != want {
			t.Errorf("%s became %s, want %s", sent, got, want)
		}
	}
	if got, want := string(teamLabelTransport.addToYAML([]byte("metadata: {name: a}\nspec: 1\nspec: 2\n"))), "metadata: {name: a, \"labels\": {\"team\": \"net\"}}\nspec: 1\nspec: 2\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestRequiredLabelsAreHiddenFromChecks(t *testing.T) {
	for stored, want := range map[string]string{
		`{"name":"a","labels":{"team":"net"},"uid":"1"}`: `{"name":"a","uid":"1"}`,
		`{"name":"a","labels":{"team":"net"}}`:           `{"name":"a"}`,
		`{"labels":{"team":"net"},"name":"a"}`:           `{"name":"a"}`,
		`{"labels":{"a":"b","team":"net"}}`:              `{"labels":{"a":"b"}}`,
		`{"labels":{"team":"own"}}`:                      `{"labels":{"team":"own"}}`,
		`{"selector":{"team":"net"},"labels":{}}`:        `{"selector":{"team":"net"},"labels":{}}`,
		`{"note":"{\"labels\":{\"team\":\"net\"}}"}`:     `{"note":"{\"labels\":{\"team\":\"net\"}}"}`,
	} {
		if got := string(teamLabelTransport.removeLabels([]byte(stored))); got != want {
			t.Errorf("%s became %s, want %s", stored, got, want)
		}
	}
}

func FuzzLabelingKeepsJSONValid(f *testing.F) {
	f.Add([]byte(`{"metadata":{"name":"a","labels":{"a":"b"}}}`))
	f.Fuzz(func(t *testing.T, object []byte) {
		if json.Valid(object) && !json.Valid(teamLabelTransport.addToJSON(object)) {
			t.Errorf("%s became %s", object, teamLabelTransport.addToJSON(object))
		}
	})
}
