package plan

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func randomHistory(t testing.TB, seed uint64) []byte {
	r := rand.New(rand.NewPCG(seed, 0))
	var steps []Step
	for range 30 {
		steps = append(steps, RandomStep(r, [HistoryServices]*corev1.Service{NodePort.Manifest(Placeholders()), ClusterIP.Manifest(Placeholders())}, nil))
	}
	data, err := json.Marshal(steps)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestASavedHistoryReadsBackUnchanged(t *testing.T) {
	for seed := range uint64(100) {
		data := randomHistory(t, seed)
		steps, err := ParseHistory(data)
		if again, _ := json.Marshal(steps); err != nil || !bytes.Equal(again, data) {
			t.Fatalf("%v\n%s\n%s", err, data, again)
		}
	}
}

func TestAChangeThatMustNotBeStoredIsReadOnlyAsADryRun(t *testing.T) {
	for _, changes := range []string{`"change the only port to SCTP"`, `"add a label","change the only port to SCTP"`} {
		step := `"service":0,"verb":"update","changes":[` + changes + `]`
		if _, err := ParseHistory([]byte(`[{` + step + `}]`)); err == nil {
			t.Errorf("%s is read as a real write", changes)
		}
		if _, err := ParseHistory([]byte(`[{` + step + `,"obstacle":"dry run"}]`)); err != nil {
			t.Error(err)
		}
	}
}

func FuzzParseHistory(f *testing.F) {
	f.Add(randomHistory(f, 1))
	f.Fuzz(func(t *testing.T, data []byte) {
		if steps, err := ParseHistory(data); err == nil {
			saved, _ := json.Marshal(steps)
			if _, err := ParseHistory(saved); err != nil {
				t.Errorf("%s: %v", saved, err)
			}
		}
	})
}
