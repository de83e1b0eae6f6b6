package cli

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// misbehavingServer wraps the reference API server, so that a test can inject failures that no built-in fault provides.
type misbehavingServer struct {
	*apiserver.Server
	dir  string
	down atomic.Bool
	// handleCreate handles each request in which a check creates a Service.
	handleCreate func(w http.ResponseWriter, r *http.Request, body []byte)
	// startServing starts to accept requests. The run method calls it, so that a test can set handleCreate first.
	startServing func()
}

func newMisbehavingServer(t *testing.T) *misbehavingServer {
	t.Helper()
	server, err := apiserver.New(apiserver.Options{ServiceCIDRs: spec.DefaultServiceCIDRs[:1]})
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	m := &misbehavingServer{Server: server, dir: t.TempDir()}
	front := httptest.NewUnstartedServer(m)
	m.startServing = sync.OnceFunc(front.Start)
	t.Cleanup(func() { front.CloseClientConnections(); front.Close(); server.Close() })
	mustWriteFile(t, filepath.Join(m.dir, "kc"), fmt.Sprintf("current-context: c\ncontexts: [{name: c, context: {cluster: c}}]\nclusters: [{name: c, cluster: {server: %q}}]\n", "http://"+front.Listener.Addr().String()))
	return m
}

func (m *misbehavingServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if m.down.Load() {
		panic(http.ErrAbortHandler)
	}
	if r.Method != http.MethodPost || !isFromAPICheck(r) || !strings.HasSuffix(r.URL.Path, "/services") || r.URL.Query().Has("dryRun") {
		m.Server.ServeHTTP(w, r)
		return
	}
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	m.handleCreate(w, r, body)
}

func (m *misbehavingServer) simulateOutage() {
	m.down.Store(true)
	time.AfterFunc(1500*time.Millisecond, func() { m.down.Store(false) })
}

func (m *misbehavingServer) run(t *testing.T, want int, args string) (*report.Report, string) {
	t.Helper()
	m.startServing()
	stdout, stderr, code := runConformance(t, m.dir, strings.Fields("run --tier cluster --kubeconfig kc --report-dir out "+args)...)
	r, err := report.Open(filepath.Join(m.dir, "out"))
	if err != nil || code != want {
		t.Fatalf("%s: exit code %d, want %d; %v\n%s%s", args, code, want, err, stdout, stderr)
	}
	return r, stdout
}

func TestARequestThatTakesTheServerDownTwiceFailsTheRun(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		focus, request string
		stored         bool
		times          int64 // how many times the request takes the server down
		code           int
	}{
		"after it was stored":      {"alloc-any-port", `"port":65535`, true, 9, report.ExitNonConformant},
		"in the check of a SHOULD": {"api-externalname-trailing-dot", `\."`, false, 9, report.ExitNonConformant},
		"only once":                {"alloc-any-port", `"port":65535`, true, 1, report.ExitConformant},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, fatal, sent := newMisbehavingServer(t), regexp.MustCompile(c.request), atomic.Int64{}
			m.handleCreate = func(w http.ResponseWriter, r *http.Request, body []byte) {
				if fatal.Match(body) && sent.Add(1) <= c.times {
					m.simulateOutage()
					if !c.stored {
						panic(http.ErrAbortHandler)
					}
				}
				m.Server.ServeHTTP(w, r)
			}
			r, stdout := m.run(t, c.code, "--focus api-name-leading-digit,"+c.focus)
			if d := r.Disturbances(); sent.Load() != 2 || d.Outages != int(min(c.times, 2)) || d.Repeated == 0 {
				t.Errorf("the request was sent %d times; %+v\n%s", sent.Load(), d, stdout)
			}
			for _, v := range r.Checks {
				if v.Failure != nil && (!strings.HasPrefix(v.Check, c.focus) || !fatal.MatchString(v.Failure.Message)) {
					t.Errorf("%s failed: %s", v.Check, v.Failure.Message)
				}
			}
		})
	}
}

func TestARunStopsIfManyChecksTakeTheServerDown(t *testing.T) {
	t.Parallel()
	m, sent := newMisbehavingServer(t), atomic.Int64{}
	m.handleCreate = func(http.ResponseWriter, *http.Request, []byte) {
		sent.Add(1)
		m.simulateOutage()
		panic(http.ErrAbortHandler)
	}
	r, stdout := m.run(t, report.ExitUnknown, "--parallel 1 --focus api-port*")
	if sent.Load() != 5 || r.NotRun == 0 || !strings.Contains(stdout, "stops to protect the cluster") {
		t.Errorf("%d requests took the server down, and %d checks did not run\n%s", sent.Load(), r.NotRun, stdout)
	}
	client, err := apiclient.New(&rest.Config{Host: m.URL(), Transport: m.Server})
	if err != nil {
		t.Fatal(err)
	}
	if left, err := client.CoreV1().Namespaces().List(t.Context(), metav1.ListOptions{LabelSelector: testobjects.RunLabel}); err != nil || len(left.Items) > 0 {
		t.Errorf("namespaces are left: %v, %v", left, err)
	}
}

func TestDuplicatesStandBesideAnUnansweredRequest(t *testing.T) {
	t.Parallel()
	for duplicates, code := range map[int]int{10: report.ExitNonConformant, 0: report.ExitConformant} {
		m, n, mu := newMisbehavingServer(t), 0, sync.Mutex{}
		m.handleCreate = func(w http.ResponseWriter, r *http.Request, _ []byte) {
			mu.Lock()
			defer mu.Unlock()
			n++
			if n == 11 {
				http.Error(w, "busy", http.StatusServiceUnavailable)
				return
			}
			response := httptest.NewRecorder()
			m.Server.ServeHTTP(response, r)
			body := response.Body.Bytes()
			if n <= duplicates {
				body = regexp.MustCompile(`10\.96\.\d+\.\d+`).ReplaceAll(body, []byte("10.96.0.200"))
			}
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(response.Code)
			w.Write(body)
		}
		if r, stdout := m.run(t, code, "--parallel 1 --focus alloc-concurrent-dynamic"); duplicates > 0 && r.ByID()[spec.AllocUnique].Verdict != result.NonConformant {
			t.Errorf("no duplicate is reported:\n%s", stdout)
		}
	}
}

func TestAResumedRunKeepsItsEarlierAttempts(t *testing.T) {
	t.Parallel()
	m, busy := newMisbehavingServer(t), atomic.Bool{}
	m.handleCreate = func(w http.ResponseWriter, r *http.Request, _ []byte) {
		if busy.Load() {
			http.Error(w, "busy", http.StatusServiceUnavailable)
			return
		}
		m.Server.ServeHTTP(w, r)
	}
	busy.Store(true)
	m.run(t, report.ExitUnknown, "--focus alloc-any-port")
	busy.Store(false)
	if r, stdout := m.run(t, report.ExitConformant, "--focus alloc-any-port --resume"); len(r.Checks[0].Attempts) != 2 || r.Disturbances().Repeated != 1 {
		t.Errorf("attempts: %+v\n%s", r.Checks[0].Attempts, stdout)
	}
}

func TestAMergeSaysThatItsShardsHadDifferentClusters(t *testing.T) {
	t.Parallel()
	var reports []string
	for shard := range 2 {
		m := newMisbehavingServer(t)
		m.handleCreate = func(w http.ResponseWriter, r *http.Request, _ []byte) { m.Server.ServeHTTP(w, r) }
		m.run(t, report.ExitConformant, fmt.Sprintf("--seed 1 --focus alloc-any-port,api-port-values --shard %d/2", shard+1))
		reports = append(reports, filepath.Join(m.dir, "out"))
	}
	if stdout, stderr, code := runConformance(t, t.TempDir(), "report", "merge", reports[0], reports[1], "--out", "all"); code != 0 || !strings.Contains(stdout, "different clusters") {
		t.Errorf("exit code %d:\n%s%s", code, stdout, stderr)
	}
}
