package sonobuoy

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// fakeWorker accepts progress updates like Sonobuoy's worker. If the channel stallUntil is set, it waits on that channel before each response.
type fakeWorker struct {
	mu             sync.Mutex
	updates        []Update
	stallUntil     chan struct{}
	requestArrived chan struct{} // signals each request, if a test is listening
}

func startFakeWorker(t *testing.T, stallUntil chan struct{}) *fakeWorker {
	t.Helper()
	w := &fakeWorker{stallUntil: stallUntil, requestArrived: make(chan struct{}, 1)}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var u Update
		if r.Method != http.MethodPost || r.URL.Path != "/progress" || json.NewDecoder(r.Body).Decode(&u) != nil {
			t.Errorf("%s %s is no update", r.Method, r.URL)
		}
		w.mu.Lock()
		w.updates = append(w.updates, u)
		w.mu.Unlock()
		select {
		case w.requestArrived <- struct{}{}:
		default:
		}
		if stallUntil != nil {
			select {
			case <-stallUntil:
			case <-r.Context().Done():
			}
		}
	}))
	t.Cleanup(server.Close)
	at, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(ProgressVariable, at.Port())
	return w
}

func TestTheLastUpdateTellsEverything(t *testing.T) {
	w := startFakeWorker(t, nil)
	p := StartProgress()
	p.Expect(3)
	p.Done("one", false, "conformant")
	p.Done("two", true, "non-conformant")
	p.Done("three", false, "not applicable")
	if err := p.Stop("non-conformant"); err != nil {
		t.Fatal(err)
	}
	last := w.updates[len(w.updates)-1]
	if last.Total != 3 || last.Completed != 2 || !slices.Equal(last.Failures, []string{"two"}) || last.Message != "non-conformant" {
		t.Errorf("the last update is %+v", last)
	}
}

// The fake worker stalls on a request, so updates must be coalesced. The test would hang if a Progress method waited for its update to be sent.
func TestNobodyWaitsForAnUpdate(t *testing.T) {
	stallUntil := make(chan struct{})
	w := startFakeWorker(t, stallUntil)
	p := StartProgress()
	p.Expect(1000)
	<-w.requestArrived
	for i := range 1000 {
		p.Done(fmt.Sprint(i), false, "conformant")
	}
	close(stallUntil)
	if err := p.Stop("conformant"); err != nil {
		t.Fatal(err)
	}
	if n := len(w.updates); n > 4 || w.updates[n-1].Completed != 1000 {
		t.Errorf("%d updates, the last one %+v", n, w.updates[n-1])
	}
}

func TestStopGivesUp(t *testing.T) {
	w := startFakeWorker(t, make(chan struct{}))
	p := StartProgress()
	p.stopTimeout = time.Millisecond
	p.Expect(1)
	<-w.requestArrived
	if err := p.Stop("conformant"); err == nil || !strings.Contains(err.Error(), "send progress to Sonobuoy") {
		t.Errorf("got %v", err)
	}
}

func TestAWorkerThatIsNotThereIsToldOf(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	listener.Close()
	t.Setenv(ProgressVariable, port)
	p := StartProgress()
	p.Done("one", false, "conformant")
	if err := p.Stop("conformant"); err == nil {
		t.Error("no error")
	}
}
